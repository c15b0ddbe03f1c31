"""No death or freeze of a leader or gateway reaches the Python client's application."""

from __future__ import annotations

import itertools
import time

import pytest

from cluster.zoned_pool import ADMINISTRATOR, ZonedPool, until
from cluster.zones import TABLE, ZONES
from guides.commands import table
from stator_node.client import Client, RetryPolicy
from support.api.counting_load import counting_load
from support.history_clients import GrpcApiClient
from support.history_load import judged_load


def leader_of(pool):
    def look():
        status = pool.steer("status")
        zones = {node["node_id"]: node["zone"] for node in status["nodes"]}
        leaders = [line["leader"] for line in status["partitions"] if line["table"] == TABLE]
        return pool.nodes.get(zones.get(leaders[0]))

    return until(look, "a leader")


@pytest.mark.timeout(900)
@pytest.mark.parametrize(
    "faults, at_once", [(4, 600), pytest.param(20, 3_000, marks=pytest.mark.thorough)]
)
def test_counters_are_exact_through_kills_and_freezes(tmp_path, faults, at_once):
    with ZonedPool(tmp_path, supervisors=ZONES[:1]) as pool:
        pool.start()
        pool.api("CreateTable", **table(TABLE, "pk"))
        pool.api.client().get_waiter("table_exists").wait(TableName=TABLE)
        pool.wait_until_whole()
        first, second = pool.gateways.values()
        target = f"ipv4:127.0.0.1:{first.grpc_port},127.0.0.1:{second.grpc_port}"
        clients = [Client(target, *ADMINISTRATOR, tls=False) for _ in range(3)]
        # These put, delete and have conditions too. Their history must be linearizable.
        others = [GrpcApiClient(lambda: target, ADMINISTRATOR, RetryPolicy()) for _ in range(3)]

        def kill(pod):
            pod.kill()
            counters.goes_on()
            pod.start()

        def freeze(pod):
            with pod.frozen():
                time.sleep(1)  # Answers that were on their way do not count as going on.
                counters.goes_on()

        # All clients have left one gateway by the time that the other is hurt.
        steps = [(kill, None), (freeze, first), (freeze, None), (kill, second)]
        with (
            judged_load(others, tmp_path, 1, table=TABLE, pause_seconds=0.1),
            counting_load(clients, TABLE, at_once=at_once) as counters,
        ):
            for hurt, gateway in itertools.islice(itertools.cycle(steps), faults):
                pod = gateway or leader_of(pool)
                hurt(pod)
                pod.wait_until_ready()
                counters.goes_on()
        pool.assert_no_traceback()
