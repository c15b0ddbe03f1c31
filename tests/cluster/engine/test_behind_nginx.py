"""The Python client with TLS behind a real nginx, before two gateways."""

from __future__ import annotations

import re
import signal
import time

import pytest

from cluster.zoned_pool import ADMINISTRATOR, ZonedPool
from cluster.zones import TABLE, ZONES
from guides.commands import table
from stator_core import errors
from stator_node.client import BlockingClient, Client, RetryPolicy
from support.api.counting_load import counting_load
from support.api.nginx import Nginx, running_nginx
from support.blackbox import ROOT, wait_for

pytestmark = pytest.mark.timeout(400)

KEY = {"pk": {"S": "large"}}
LARGE = KEY | {"v": {"S": "x" * 400_000}}
BATCH = [{"PutRequest": {"Item": LARGE | {"pk": {"S": key}}}} for key in "abcd"]


@pytest.fixture(scope="module")
def pool(tmp_path_factory):
    with ZonedPool(tmp_path_factory.mktemp("pool"), supervisors=ZONES[:1]) as pool:
        pool.start()
        pool.api("CreateTable", **table(TABLE, "pk"))
        pool.api.client().get_waiter("table_exists").wait(TableName=TABLE)
        yield pool


@pytest.fixture
def ports(pool):
    return [gateway.grpc_port for gateway in pool.gateways.values()]


@pytest.fixture
def documented(tmp_path, ports):
    """nginx as the manual sets it up, with a worker process as it usually has."""
    page = (ROOT / "docs/production/expose.md").read_text()
    blocks = re.search(r"```nginx\n(.*?)```", page, re.DOTALL)[1]
    nginx = Nginx(tmp_path, ports, "grpc", "")
    certificate, key = nginx.authority.sign("documented")
    for example, ours in {
        "10.0.0.1:8001": f"127.0.0.1:{ports[0]}",
        "10.0.0.2:8001": f"127.0.0.1:{ports[1]}",
        "listen 443": f"listen {nginx.address}",
        "/etc/nginx/tls.crt": certificate,
        "/etc/nginx/tls.key": key,
    }.items():
        assert example in blocks
        blocks = blocks.replace(example, str(ours))
    file = tmp_path / "nginx.conf"
    head = file.read_text().partition("upstream")[0].replace("master_process off;", "")
    file.write_text(f"{head}{blocks}}}")
    nginx.start()
    yield nginx
    nginx.stop()


def calls_served(gateway):
    lines = re.findall(
        r"^stator_gateway_requests_total\{.*PutItem.*\} (\S+)", gateway.figures(), re.M
    )
    return sum(map(float, lines))


def test_large_items_and_errors_pass_its_default_limits(tmp_path, ports):
    once = RetryPolicy(attempts_max=1)
    with (
        running_nginx(tmp_path, *ports) as nginx,
        BlockingClient(nginx.address, *ADMINISTRATOR, tls=nginx.credentials, retry=once) as client,
    ):
        for _ in range(8):
            client.put_item(TableName=TABLE, Item=LARGE)
        with pytest.raises(errors.ConditionalCheckFailedException) as failed:
            client.put_item(
                TableName=TABLE,
                Item=KEY,
                ConditionExpression="attribute_not_exists(pk)",
                ReturnValuesOnConditionCheckFailure="ALL_OLD",
            )
        assert failed.value.members["Item"] == LARGE
        assert "too large" not in nginx.written

        with pytest.raises(errors.OutcomeUnknown, match="client_max_body_size"):
            client.batch_write_item(RequestItems={TABLE: BATCH})


def test_as_documented_a_client_stays_with_one_gateway(pool, documented):
    def served():
        return [calls_served(gateway) for gateway in pool.gateways.values()]

    before = served()
    with BlockingClient(documented.address, *ADMINISTRATOR, tls=documented.credentials) as client:
        for _ in range(12):  # on six streams
            client.put_item(TableName=TABLE, Item=LARGE)
        client.batch_write_item(RequestItems={TABLE: BATCH})

    wait_for(lambda: sum(served()) >= sum(before) + 12, "the gateways' metrics")
    assert sum(now == then for now, then in zip(served(), before, strict=True)) == 1


def test_as_documented_neither_a_frozen_gateway_nor_a_reload_is_noticed(pool, documented):
    clients = [
        Client(documented.address, *ADMINISTRATOR, tls=documented.credentials) for _ in range(4)
    ]
    with counting_load(clients, TABLE, at_once=100, pause_seconds=0.05) as counters:
        for gateway in pool.gateways.values():
            with gateway.frozen():
                time.sleep(1)  # Answers that were on their way do not count as going on.
                counters.goes_on()
        documented.process.send_signal(signal.SIGHUP)
        # The old worker keeps its streams, so only new ones show that the reload is survived.
        with BlockingClient(
            documented.address, *ADMINISTRATOR, tls=documented.credentials
        ) as other:
            for _ in range(12):
                other.put_item(TableName=TABLE, Item=LARGE)
                documented.process.send_signal(signal.SIGHUP)
        counters.goes_on()
