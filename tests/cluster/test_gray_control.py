"""Real processes under the judged load: a stale node returns, and a supervisor leads in vain.

The tests share one pool, and each leaves it well. The simulator checks the promised seconds.
"""

from __future__ import annotations

import contextlib
import itertools
import time

import pytest
from botocore.exceptions import ClientError

from cluster.network import ProcessWires
from cluster.separate import ZONES
from cluster.subjects import DENIED, UNKNOWN_KEY, create, reading, user_with_key
from cluster.whole_pool import history_load, new_users
from cluster.zoned_pool import ZonedPool, code_of, until
from cluster.zones import TABLE
from support import small_disks
from support.access_policies import allow, deny, document
from support.metered import key

pytestmark = [pytest.mark.thorough, pytest.mark.timeout(400)]

DISK_BYTES = 400 * 1024 * 1024  # RocksDB sets room aside for its logs.
RESIGN_SECONDS_MAX = 60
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
            assert stale_api.error("GetItem", TableName=TABLE, Key=key()) is None

        until(lambda: answers() == (UNKNOWN_KEY, DENIED), "the account and the policy")
        load.wait_for_success()


@contextlib.contextmanager
def full_disk(_, supervisor):
    filler = supervisor.data / "filler"
    with contextlib.suppress(OSError), filler.open("wb", buffering=0) as file:
        while True:
            file.write(bytes(1024 * 1024))
    try:
        yield "its disk takes no write"
    finally:
        filler.unlink()


@contextlib.contextmanager
def no_gateway(pool, supervisor):
    with contextlib.ExitStack() as cut:
        for gateway in pool.gateways.values():
            cut.enter_context(pool.wires[supervisor.port].cut(gateway.process.pid))
        yield "no gateway reaches it"


@pytest.mark.parametrize("fault", [full_disk, no_gateway])
def test_a_supervisor_that_leads_in_vain_resigns(pool, fault):
    first, epoch = pool.leader(), pool.epoch()
    said = len(first.written)

    with history_load(pool, seed=next(SEEDS)), new_users(pool.api) as users:
        users.first_success_since(0)
        with fault(pool, first) as reason:
            began = time.monotonic()
            until(lambda: pool.leader() is not first, "another leads", RESIGN_SECONDS_MAX)
            users.first_success_since(time.monotonic())
            print(f"{fault.__name__}: IAM is served again after {time.monotonic() - began:.1f} s")
            (line,) = (it for it in first.written[said:].splitlines() if "has resigned" in it)
            assert "SupervisorResigned" in line and reason in line
            assert pool.epoch() > epoch
    first.wait_until_ready()  # It stands by again, without a restart.
