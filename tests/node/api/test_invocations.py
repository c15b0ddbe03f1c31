"""`--deduplicate-retries`: what the servers pass on, and boto3's retries after a lost answer."""

from __future__ import annotations

import asyncio
import contextlib
import signal
import time

import grpc
import pytest
from botocore.exceptions import ConnectionClosedError

from cluster.zones import ZONES, Zones
from stator_node.api.access_keys import AccessKeys
from stator_node.api.grpc.contract import OPERATIONS
from stator_node.cli import commands
from stator_node.clock import SystemClock
from stator_node.processes.client_servers import ClientServers
from support import blackbox
from support.api.small_table import SmallTable

ON = "--deduplicate-retries"
ID = "amz-sdk-invocation-id"
TABLE = "Counters"


@pytest.mark.parametrize("flags", [[], [ON]])
def test_both_servers_pass_an_id_of_bounded_length_where_they_are_told_to(flags):
    table = SmallTable()
    sent = [{ID: "a"}, {}, {ID: ""}, {ID: "b" * 128}, {ID: "c" * 129}]

    def ask(endpoints):
        with contextlib.closing(
            blackbox.Connection(f"http://127.0.0.1:{endpoints.http.port}")
        ) as http:
            for headers in sent:
                http.call("UpdateItem", {}, **headers)
        with grpc.insecure_channel(f"127.0.0.1:{endpoints.grpc_port}") as channel:
            for headers in sent:
                update = channel.unary_unary(OPERATIONS["UpdateItem"].method)
                update(b"", metadata=tuple(headers.items()))

    async def run():
        settings = commands.parse(["local", "--port=0", "--grpc-port=0", *flags])
        endpoints = await ClientServers.open(settings, table, AccessKeys.any_key(), SystemClock())
        try:
            await asyncio.to_thread(ask, endpoints)
        finally:
            await endpoints.close()

    asyncio.run(run())
    passed = ["a", "", "", "b" * 128, ""] if flags else [""] * 5
    assert [caller.invocation for _, _, caller in table.asked] == passed * 2


@pytest.fixture(
    scope="module",
    params=[1, pytest.param(3, marks=pytest.mark.long)],
    ids=["one process", "three zones"],
)
def server(request, tmp_path_factory):
    kind = Zones if request.param == 3 else blackbox.Stator
    flags = ON, "--test-clock", f"--port={blackbox.free_port()}"
    made = kind(tmp_path_factory.mktemp("retries"), *flags).start()
    try:
        Zones.create_table(made, TABLE)
        yield made
    finally:
        kill(made)


def kill(server):
    if isinstance(server, Zones):
        server.process.send_signal(signal.SIGSTOP)  # Or it would start its nodes again.
        for zone in ZONES:
            server.kill_node(zone)
            server.wait_until_unlocked(zone)
        server.end()
    else:
        server.kill()


@contextlib.contextmanager
def losing_answers(url, meanwhile=lambda: None):
    """boto3, of whose every call the first attempt succeeds and the connection then breaks."""

    def send(request, **_):
        headers = dict(request.headers)
        if b"attempt=1" in headers["amz-sdk-request"]:
            with contextlib.closing(blackbox.Connection(url)) as connection:
                answer = connection.send("POST", "/", request.body, headers)
            lost.append(answer.status)
            meanwhile()
            raise ConnectionClosedError(endpoint_url=url)

    lost = []
    with contextlib.closing(blackbox.boto3_client(url, tries=8)) as client:
        client.meta.events.register("before-send", send)
        yield client
    assert set(lost) == {200}


def count(client, table, name):
    answer = client.update_item(
        TableName=table,
        Key={"pk": {"S": name}},
        UpdateExpression="ADD hits :one",
        ExpressionAttributeValues={":one": {"N": "1"}},
        ReturnValues="ALL_NEW",
    )
    assert answer["ResponseMetadata"]["RetryAttempts"] >= 1
    return int(answer["Attributes"]["hits"]["N"])


def test_without_the_setting_every_attempt_counts(url, create_table):
    with losing_answers(url) as client:
        assert count(client, create_table(), "a") == 2


def test_each_call_counts_once(server):
    with losing_answers(server.url) as client:
        assert [count(client, TABLE, "calls") for _ in range(3)] == [1, 2, 3]


def test_a_write_does_not_meet_its_own_first_attempt(server):
    key = {"pk": {"S": "own"}}
    with losing_answers(server.url) as client:
        client.put_item(TableName=TABLE, Item=key, ConditionExpression="attribute_not_exists(pk)")
        deleted = client.delete_item(TableName=TABLE, Key=key, ReturnValues="ALL_OLD")
        assert deleted["Attributes"] == key


def test_a_moved_clock_makes_no_write_late(server):
    with contextlib.closing(blackbox.Connection(server.url)) as connection:
        moved = connection.send("POST", "/_stator/clock", b'{"advance_seconds":3600}', {})
    assert moved.status == 200
    if isinstance(server, Zones):
        time.sleep(2)  # Its storage nodes follow a moment later.
    with losing_answers(server.url) as client:
        assert count(client, TABLE, "moved") == 1


def test_a_statement_counts_once(server):
    update = f"UPDATE {TABLE} SET hits = hits + 1 WHERE pk = 'sql' RETURNING MODIFIED NEW *"
    with losing_answers(server.url) as client:
        client.execute_statement(Statement=f"INSERT INTO {TABLE} VALUE {{'pk': 'sql', 'hits': 0}}")
        assert client.execute_statement(Statement=update)["Items"] == [{"hits": {"N": "1"}}]
        client.batch_execute_statement(Statements=[{"Statement": update}])
        assert count(client, TABLE, "sql") == 3


@pytest.mark.long
def test_a_call_counts_once_though_every_process_is_killed_between_its_attempts(server):
    def restart():
        kill(server)
        server.start()

    with losing_answers(server.url, restart) as client:
        assert count(client, TABLE, "restart") == 1
    with losing_answers(server.url) as client:
        assert count(client, TABLE, "restart") == 2
