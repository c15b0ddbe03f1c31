"""`--tables-by-operator` with separate processes, boto3 and a fake operator."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path
from typing import Any

import pytest

from cluster.fake_operator import FakeOperator
from cluster.separate import ZONES, Pods, client_of, create_music, has, put
from stator_core.errors import ValidationException
from stator_core.features.cache.dax.stream import Method
from stator_node.client import Client
from support import dax_wire
from support.blackbox import free_port, surely, wait_for


@pytest.fixture
def pods(tmp_path: Path) -> Iterator[Pods]:
    made = Pods(tmp_path)
    for zone in ZONES:
        made.start_node(zone)
    made.start_supervisor("--tables-by-operator")
    yield made
    made.end()


def test_tables_of_clients_are_objects_and_objects_are_tables_of_clients(pods: Pods) -> None:
    client = client_of(pods.start_gateway())
    with FakeOperator(pods.operator_port) as operator:
        create_music(client)
        put(client, "a")
        assert operator.objects["Music"]["table"]["TableName"] == "Music"

        wanted = operator.objects["Music"]
        wanted["generation"] += 1
        wanted["table"]["DeletionProtectionEnabled"] = True
        operator.put("Music")
        wait_for(lambda: _protected(client) or None, "the object's wish is carried out")

        client.update_table(TableName="Music", DeletionProtectionEnabled=False)
        assert not operator.objects["Music"]["table"].get("DeletionProtectionEnabled")
        assert has(client, "a")
        client.delete_table(TableName="Music")
        assert operator.objects == {}
        wait_for(lambda: True if client.list_tables()["TableNames"] == [] else None, "it is gone")
    client.close()


def test_a_spec_outlives_the_supervisor_that_was_told_of_it(pods: Pods) -> None:
    client = client_of(pods.start_gateway())
    with FakeOperator(pods.operator_port) as operator:
        create_music(client)
        surely(put, client, "a")
        wanted = operator.objects["Music"]
    index = {
        "IndexName": "by-pk",
        "KeySchema": [{"AttributeName": "pk", "KeyType": "HASH"}],
        "Projection": {"ProjectionType": "ALL"},
    }
    wanted["generation"] += 1
    wanted["table"] |= {
        "GlobalSecondaryIndexes": [index],
        "Tags": [{"Key": "team", "Value": "records"}],
    }
    operator.put("Music")
    pods.supervisor.kill()
    pods.start_supervisor("--tables-by-operator")

    def is_done() -> bool | None:
        shown = client.describe_table(TableName="Music")["Table"]
        states = [each["IndexStatus"] for each in shown.get("GlobalSecondaryIndexes", ())]
        return True if states == ["ACTIVE"] else None

    wait_for(is_done, "the index that was wanted is there")
    entry = operator.ask("GET", "tables/Music")
    assert entry["object"] == {"uid": "uid of Music", "generation": 2, "deleting": False}
    assert entry["table"]["Tags"] == [{"Key": "team", "Value": "records"}]
    client.close()


def test_without_an_operator_a_client_hears_so_and_items_are_served(pods: Pods) -> None:
    client = client_of(pods.start_gateway())
    with FakeOperator(pods.operator_port):
        create_music(client)

    with pytest.raises(
        client.exceptions.ClientError, match="operator, which keeps them, is unavailable"
    ):
        client.delete_table(TableName="Music")
    put(client, "b")
    assert has(client, "b")
    client.close()


def test_a_port_without_tls_gives_no_key_away(pods: Pods) -> None:
    operator, users = FakeOperator(pods.operator_port), {"users": {"ann": {}}}
    keys = {"keys": {"ANN": {"user": "ann", "secret": "s" * 40}}}
    assert operator.ask("PUT", "access", declared=users | keys) == {"problems": []}

    assert operator.ask("GET", "access") == {"declared": users}


def test_a_storage_quota_holds_without_a_supervisor_and_ends_by_expiry(pods: Pods) -> None:
    grpc, dax = free_port(), free_port()
    gateway = pods.start_gateway("", f"--grpc-port={grpc}", f"--dax-port={dax}")
    client, keys = client_of(gateway), map(str, range(10_000))

    def is_refused() -> bool:
        try:
            put(client, next(keys))
        except client.exceptions.ClientError as error:
            return "ValidationException" in str(error) and "quota.storage" in str(error)
        return False

    with FakeOperator(pods.operator_port, namespace="red") as operator:
        create_music(client)
        expiry = {"Enabled": True, "AttributeName": "ends"}
        client.update_time_to_live(TableName="Music", TimeToLiveSpecification=expiry)
        operator.ask("PUT", "quotas", bytes={"red": 50_000}, exempt=[])
    item = {"pk": {"S": "large"}, "text": {"S": "x" * 60_000}, "ends": {"S": "not yet, but later"}}
    surely(lambda: client.put_item(TableName="Music", Item=item))
    wait_for(lambda: is_refused() or None, "the team is at its quota")
    assert pods.pool()["quotas"]["exceeded"] == ["red"]
    with closing(dax_wire.Client(f"dax://127.0.0.1:{dax}")) as cached:
        cached.keys_of(b"Music")
        values = dax_wire.joined(cached.list_id("text"), "x")
        assert "quota.storage" in str(cached.refusal(Method.PutItem, b"Music", b"k", values, None))
    with pytest.raises(ValidationException, match="storage quota"):
        asyncio.run(_put_by_grpc(grpc))

    pods.supervisor.kill()
    assert is_refused()
    client.put_item(TableName="Music", Item=item | {"ends": {"N": str(int(time.time()))}})
    pods.start_supervisor("--tables-by-operator")
    wait_for(lambda: not is_refused() or None, "the large item has expired", 60)
    assert not has(client, "large")
    client.close()


async def _put_by_grpc(port: int) -> None:
    async with Client(f"127.0.0.1:{port}", tls=False) as client:
        await client.call("PutItem", {"TableName": "Music", "Item": {"pk": {"S": "k"}}})


def _protected(client: Any) -> bool:
    shown = client.describe_table(TableName="Music")["Table"]
    return bool(shown["DeletionProtectionEnabled"])
