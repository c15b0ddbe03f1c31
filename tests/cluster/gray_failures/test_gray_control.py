"""Real processes under the judged load: a stale node returns, and a supervisor leads in vain.

The tests share one pool, and each leaves it well. The simulator checks the promised seconds.
"""

from __future__ import annotations

import contextlib
import itertools
import re
import shutil
import threading
import time
from dataclasses import replace
from datetime import UTC, datetime

import pytest
from botocore.exceptions import ClientError

from cluster.machine_faults import MachineFaults, NoCompiler
from cluster.network import ProcessWires
from cluster.separate import CLUSTER_ID, ZONES
from cluster.subjects import DENIED, UNKNOWN_KEY, create, reading, user_with_key
from cluster.whole_pool import history_load, new_users
from cluster.zoned_pool import ADMINISTRATOR, ZonedPool, code_of, until
from cluster.zones import TABLE
from samples.sample_pool import a_pool
from stator_node.cli.cluster import status_tables
from stator_operator.pools.health import health_conditions
from stator_operator.pools.reading import observed_pool
from support.access.access_policies import allow, deny, document
from support.blackbox import ServerFailed
from support.capacity.metered import key
from support.console.console import ConsoleProcess
from support.console.console_visitor import Visitor
from support.monitoring.metrics_page import MetricsPage
from support.storage import small_disks
from support.storage.damaged_files import flip

pytestmark = [pytest.mark.thorough, pytest.mark.timeout(400)]

DISK_BYTES = 400 * 1024 * 1024  # RocksDB sets room aside for its logs.
RESIGN_SECONDS_MAX = 60
MADE = (None, "EntityAlreadyExists")
STALE_ZONE = ZONES[2]
SEEDS = itertools.count(1)  # Each load has keys of its own.


@pytest.fixture(scope="module")
def shared(tmp_path_factory):
    with contextlib.ExitStack() as stack:
        pool = ZonedPool(tmp_path_factory.mktemp("gray-control"))
        for each in pool.supervisors.values():
            stack.enter_context(small_disks.mounted(each.data, DISK_BYTES))
        stack.enter_context(pool)
        ports = [each.port for each in pool.supervisors.values()]
        pool.wires = {port: ProcessWires([port]) for port in ports}
        for each in pool.wires.values():
            stack.callback(each.close)
        addresses = ",".join(f"127.0.0.1:{each.ports[0]}" for each in pool.wires.values())
        pool.give("gateway", f"--supervisor={addresses}")
        pool.start()
        pool.wait_until_whole()
        create(pool.api, TABLE)  # An index would throttle writes after so long a cut.
        yield pool


@pytest.fixture
def pool(shared):
    shared.start()
    shared.wait_until_whole()
    for each in shared.supervisors.values():
        each.wait_until_ready()
    yield shared
    shared.print_logs()  # Shown if the test has failed.
    shared.assert_no_traceback()


def first_answer(api, signer, table):
    try:
        api.once("GetItem", signer, TableName=table, Key=key())
    except ClientError as error:
        return code_of(error)
    return "served"


def test_a_deleted_key_and_an_old_policy_do_not_return_with_a_node(pool):
    api, stale_api = pool.api, pool.apis[STALE_ZONE]
    node, gateway = pool.nodes[STALE_ZONE], pool.gateways[STALE_ZONE]
    deleted, kept = (user_with_key(api, name, allow("dynamodb:*")) for name in ("goes", "stays"))
    guarded = create(api, "Guarded")["TableArn"]
    until(lambda: not reading(stale_api, deleted) and not reading(stale_api, kept), "the keys")
    pool.wait_until_whole()

    def answers():
        return first_answer(stale_api, deleted, TABLE), first_answer(stale_api, kept, "Guarded")

    with history_load(pool, seed=next(SEEDS)) as load:
        node.kill()
        api("iam:DeleteAccessKey", UserName="goes", AccessKeyId=deleted[0])
        policy = document(deny("dynamodb:GetItem", Principal="*"))
        api("PutResourcePolicy", ResourceArn=guarded, Policy=policy)
        until(lambda: answers() == (UNKNOWN_KEY, DENIED), "the revocations")

        # To the zone that returns, processes that are stopped look like a cut link.
        with contextlib.ExitStack() as cut:
            for each in pool.pods:
                if each.zone != STALE_ZONE:
                    cut.enter_context(each.frozen())
            node.start()
            end = time.monotonic() + 7  # By then the gateway believes no earlier report of a lead.
            while time.monotonic() < end:
                assert answers() == (UNKNOWN_KEY, DENIED)
                time.sleep(0.2)
            gateway.kill()
            pool.start([gateway])
            gateway.wait_until_it_says("serves only administrators")
            assert answers() == ("ServiceUnavailable", "ServiceUnavailable")
            assert first_answer(stale_api, ADMINISTRATOR, "Guarded") == "ServiceUnavailable"

        until(lambda: answers() == (UNKNOWN_KEY, DENIED), "the account and the policy")
        load.wait_for_success()


@contextlib.contextmanager
def full_disk(_, supervisor):
    """It is kept full: a probe's file, or a log that RocksDB deletes, would leave room again."""
    filler, ended = supervisor.data / "filler", threading.Event()

    def fill():
        with filler.open("wb", buffering=0) as file:
            while not ended.wait(0.05):
                with contextlib.suppress(OSError):
                    while True:
                        file.write(bytes(1024 * 1024))

    (filling := threading.Thread(target=fill)).start()
    try:
        yield "its disk takes no write"
    finally:
        ended.set()
        filling.join()
        filler.unlink()


@contextlib.contextmanager
def no_gateway(pool, supervisor):
    with contextlib.ExitStack() as cut:
        for gateway in pool.gateways.values():
            cut.enter_context(pool.wires[supervisor.port].cut(gateway.process.pid))
        yield "no gateway reaches it"


def problems_of(pod):
    """The causes for which an alert would fire."""
    samples = MetricsPage(pod.figures()).samples
    return {it.labels["cause"] for it in samples if it.name == "stator_problem" and it.value == 1}


def has_resigned(pool, fault, users):
    """False: the leader has lost its lease first, as on a machine that stands still for seconds."""
    first, epoch = pool.leader(), pool.epoch()
    said = len(first.written)
    with fault(pool, first) as reason:
        began = time.monotonic()
        until(lambda: pool.leader() is not first, "another leads", RESIGN_SECONDS_MAX)
        users.first_success_since(time.monotonic())
        print(f"{fault.__name__}: IAM is served again after {time.monotonic() - began:.1f} s")
        assert pool.epoch() > epoch
        lines = [it for it in first.written[said:].splitlines() if "has resigned" in it]
        if lines:
            (line,) = lines
            assert "SupervisorResigned" in line and reason in line
            causes = {"SupervisorResigned", *["DiskFull"] * (fault is full_disk)}
            until(lambda: causes <= problems_of(first), "its metrics tell the causes")
    first.wait_until_ready()  # It stands by again, without a restart.
    return bool(lines)


@pytest.mark.parametrize("fault", [full_disk, no_gateway])
def test_a_supervisor_that_leads_in_vain_resigns(pool, fault):
    with history_load(pool, seed=next(SEEDS)), new_users(pool.api) as users:
        users.first_success_since(0)
        assert any(has_resigned(pool, fault, users) for _ in range(3))


def condition_of(pool):
    """The message of `Healthy`, as the operator makes it of the supervisor's facts."""
    wanted = replace(a_pool(), cluster_id=CLUSTER_ID)
    observed = observed_pool(wanted, (), pool.facts_of(pool.leader()), 0, datetime.now(UTC))
    return "".join(each.message for each in health_conditions(wanted, observed, {}))


def test_whoever_is_paged_reads_of_a_wrong_clock_and_a_hanging_disk_everywhere(pool, tmp_path):
    try:
        faults = MachineFaults(tmp_path, ("local",))  # It does not read the form `--zone=NAME`.
    except NoCompiler as error:
        pytest.skip(str(error))
    node = pool.nodes[STALE_ZONE]
    node.kill()
    node.environment = faults.environment
    console = ConsoleProcess(tmp_path / "console", pool.gateways[ZONES[1]].url)
    try:
        node.start()
        node.wait_until_ready()
        visitor = Visitor(console.start().url).sign_in(*ADMINISTRATOR)
        places = {
            "the status": lambda: status_tables(pool.steer("status")),
            "the condition": lambda: condition_of(pool),
            "the console": lambda: visitor.get("/pool").text,
        }
        named = re.compile(rf"(ClockWrong|DiskHanging) at storage pod \S+ in {STALE_ZONE}")
        with new_users(pool.api) as users:
            faults.wall_clock("local", 3_600)
            faults.hang_disk("local")
            until(lambda: {"ClockWrong", "DiskHanging"} <= problems_of(node), "both causes")
            until(lambda: node.health("/ready") == 503, "it is not ready")
            for place, text in places.items():
                until(lambda text=text: len(set(named.findall(text()))) == 2, f"both in {place}")
            users.first_success_since(time.monotonic())
            faults.end()
            until(lambda: not problems_of(node), "their end")
            node.wait_until_ready()
            for place, text in places.items():
                until(lambda text=text: not named.search(text()), f"their end in {place}")
    finally:
        console.kill()
        faults.end()
        node.kill()
        node.environment = {}


def test_a_supervisor_with_a_damaged_file_names_it_and_does_without_its_folder(pool):
    hurt = pool.leader()
    for each in pool.supervisors.values():
        if each is not hurt:
            each.kill()  # So its copy stays current, and it reads that when it takes over.
    assert pool.leader() is hurt
    until(lambda: pool.api.error("iam:CreateUser", UserName="kept") in MADE, "the user")
    assert hurt.stop() == 0  # It flushes.
    files = list((hurt.data / "control" / "rocksdb").glob("*.sst"))
    for path in files:
        flip(path, 10)  # In the first block of data, which RocksDB opens without reading.

    with contextlib.suppress(ServerFailed):
        hurt.start()
    until(hurt.has_ended, "its end")

    assert hurt.process is None or hurt.kill() == 1
    last = hurt.written.splitlines()[-1]
    assert any(f"FileDamaged: the file {path} is damaged" in last for path in files), last
    shutil.rmtree(hurt.data / "control")
    hurt.start()
    assert pool.leader() is hurt
    until(lambda: pool.api.error("iam:GetUser", UserName="kept") is None, "the user is there")
