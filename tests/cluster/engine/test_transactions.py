"""Transactions and single operations stay strictly serializable while real processes fail.

Two tables of two partitions each, so that any leader is the primary of some transactions and takes
part in others. Clients use the cluster's own gateway, and a second one whose wires can be cut.
"""

from __future__ import annotations

import itertools
import signal
import time
from collections.abc import Iterator
from contextlib import ExitStack, closing, contextmanager
from pathlib import Path
from typing import NamedTuple

import pytest

from cluster.bank_load import BankLoad, table_bodies
from cluster.copies import assert_copies_agree
from cluster.network import Network
from cluster.separate import Process
from cluster.zones import ZONES, Zones
from simulation.transactions import bank
from simulation.transactions.bank import ACCOUNTS, Action
from simulation.workloads import FOLLOWED, SPREAD, TABLES
from stator_node.processes import cluster_file
from support.blackbox import boto3_client, free_port, wait_for, wait_until_active
from support.variants import thorough_but

GATEWAY = "gateway"
ONCE = "--deduplicate-retries"
AWAY_SECONDS = 2.0  # longer than a lock, or a silent leader, is waited for
# A transaction's primary is the partition of its least key, so the later table mostly takes part.
HOME, PARTICIPANT = SPREAD.name, FOLLOWED.name


class Bank(NamedTuple):
    zones: Zones
    network: Network
    gateway: Process
    load: BankLoad


@pytest.fixture(scope="module")
def opened(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Bank]:
    zones = Zones(tmp_path_factory.mktemp("bank"), ONCE)
    with ExitStack() as stack:
        stack.callback(zones.end)
        zones.start()
        create_tables(zones)
        network = stack.enter_context(Network(zones))
        gateway = gateway_of(zones, network)
        stack.callback(gateway.kill)
        gateway.start()
        load = BankLoad()
        assert load.complete(gateway, bank.opening())
        yield Bank(zones, network, gateway, load)


def create_tables(zones: Zones) -> None:
    with closing(boto3_client(zones.url)) as client:
        for body in table_bodies():
            client.create_table(**body)
            wait_until_active(client, body["TableName"])
            zones.ask("split", body["TableName"], "--at", f"{2**63:x}")
    assert len(zones.wait_until_whole()["partitions"]) == 4


def gateway_of(zones: Zones, network: Network) -> Process:
    cluster, port = cluster_file.read(zones.data / "control"), free_port()
    seeds = ",".join(f"127.0.0.1:{network.wire(GATEWAY, zone)}" for zone in ZONES)
    words = (f"--port={port}", "--grpc-port=0", ONCE, f"--cluster-id={cluster.cluster_id}")
    words += (f"--seeds={seeds}", f"--supervisor=127.0.0.1:{cluster.supervisor.port}")
    gateway = Process(zones.folder / GATEWAY, "gateway", *words, health_port=free_port())
    gateway.port = port
    return gateway


@contextmanager
def judged_clients(opened: Bank, folder: Path) -> Iterator[None]:
    zones, _, gateway, load = opened
    with load.clients([zones, gateway] * 3):
        load.wait_for_commits()
        yield
    load.judge(zones, folder)
    for table in TABLES:
        assert_copies_agree(zones, table.name)


@contextmanager
def frozen(gateway: Process) -> Iterator[None]:
    gateway.process.send_signal(signal.SIGSTOP)
    try:
        yield
    finally:
        gateway.process.send_signal(signal.SIGCONT)


def cut_off(network: Network, name: str):
    others = [zone for zone in ZONES if zone != name]
    return network.cut(*itertools.product([name], others), *itertools.product(others, [name]))


def kill_leader(zones: Zones, table: str) -> None:
    zone = zones.leader_zone(table)
    zones.wait_for_new_process(zone, zones.kill_node(zone))
    zones.wait_until_whole()


@pytest.mark.parametrize(
    "table", thorough_but(HOME, [HOME, PARTICIPANT]), ids=["home", "participant"]
)
def test_a_leader_is_cut_off_frozen_and_killed(opened: Bank, table: str, tmp_path: Path) -> None:
    zones, network, _, load = opened
    network.refresh()
    with judged_clients(opened, tmp_path):
        for away in (lambda zone: cut_off(network, zone), zones.frozen):
            zone = zones.leader_zone(table)
            with away(zone):
                wait_for(lambda old=zone: zones.leader_zone(table) != old or None, "a successor")
                load.wait_for_commits()
            zones.wait_until_whole()
        kill_leader(zones, table)
        load.wait_for_commits()


def test_a_gateway_is_cut_off_frozen_and_killed(opened: Bank, tmp_path: Path) -> None:
    _, network, gateway, load = opened
    with judged_clients(opened, tmp_path):
        for away in (frozen(gateway), cut_off(network, GATEWAY)):
            with away:
                time.sleep(AWAY_SECONDS)
            load.complete(gateway, bank.reading("batch get", ACCOUNTS))
            load.wait_for_commits()
        gateway.kill()
        gateway.start()
        load.wait_for_commits()


def test_an_item_that_a_frozen_gateway_holds_comes_free(opened: Bank, tmp_path: Path) -> None:
    zones, _, gateway, load = opened
    names = (f"probe-{number}" for number in itertools.count())

    def is_written(key) -> bool:
        name = next(names)
        return load.complete(zones, bank.single(name, Action(key, (), ("add", name, 0)), once=True))

    def is_caught_holding() -> bool | None:
        load.wait_for_commits(1)
        with frozen(gateway):
            time.sleep(0.1)  # What it has sent is done by then.
            held = [key for key in ACCOUNTS if not is_written(key)]
            wait_for(lambda: all(map(is_written, held)) or None, "the items free")
        return bool(held) or None

    with load.clients([gateway] * 2, {"transfer": 1}, pause=0):
        wait_for(is_caught_holding, "a gateway frozen amid a transaction", 60)
        load.wait_for_commits()
    load.judge(zones, tmp_path)


@pytest.mark.thorough
def test_a_token_outlives_its_gateway_its_leader_and_everybody(
    opened: Bank, tmp_path: Path
) -> None:
    zones, network, gateway, load = opened
    counted = [Action(key, (), ("add", "kept", 1)) for key in bank.COUNTERS]
    call = bank.transaction("kept", [Action(ACCOUNTS[0], (), ("add", "kept", 0)), *counted])
    another = bank.transaction("kept", call.actions[:2])
    assert load.complete(gateway, call)

    def assert_remembered(server) -> None:
        load.complete(server, call)
        load.judge(server, tmp_path)  # To the checkers all tries are one transaction.
        with closing(boto3_client(server.url, tries=5)) as client:
            mismatch = client.exceptions.IdempotentParameterMismatchException
            with pytest.raises(mismatch):
                client.transact_write_items(**another.body)

    gateway.kill()
    assert_remembered(gateway.start())
    kill_leader(zones, HOME)
    assert_remembered(gateway)
    gateway.kill()
    with zones.held_down(*ZONES):
        zones.kill()
    zones.start()
    zones.wait_until_whole()
    network.refresh()
    assert_remembered(gateway.start())
