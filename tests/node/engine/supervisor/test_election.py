"""When a supervisor leads, waits or refuses. `simulation/test_election.py` has whole clusters."""

import asyncio
from dataclasses import replace
from types import SimpleNamespace

import pytest

from stator_core.engine.system_partition.creation import Acceptor
from stator_core.engine.system_partition.head import LEASE_SECONDS, Head
from stator_node.engine.cluster_client.view import SUPERVISORS
from stator_node.engine.storage.pool_key import SEALED, PoolKey
from stator_node.engine.supervisor import first_replicas, old_record
from stator_node.engine.supervisor.actions import ClusterActions
from stator_node.engine.supervisor.election import (
    ORPHANED_SECONDS,
    PATIENCE_SECONDS,
    Election,
    Surroundings,
)
from stator_node.engine.supervisor.old_record import RecordRefused
from stator_node.engine.system_partition import folder_copy
from stator_node.engine.system_partition.epochs import STEERED_SECONDS, SupervisorLinks
from stator_node.engine.system_partition.folder_copy import FolderState
from stator_node.engine.transport.frame_format import Hello
from stator_node.memory import MemoryItemStore
from support.scripted_links import LoopClock
from support.scripted_system import ScriptedSystem
from support.virtual_hosts import in_virtual_time

LOST_SECONDS = 8.0
RECORD = b"job/record"


class Pool:
    """A supervisor's view of the nodes a, b and c. `done` has what it has asked of them."""

    def __init__(self, monkeypatch):
        self.epoch, self.silent, self.done, self.has_leader = 0, "", [], False
        self.folder, self.system = MemoryItemStore(), ScriptedSystem()
        self.nodes = {name: SimpleNamespace(node_id=name, replicas={}) for name in "abc"}
        self.report()
        monkeypatch.setattr(old_record, "is_there", lambda it: bool(it.get_from("meta", RECORD)))
        monkeypatch.setattr(old_record, "members", lambda _: set("abc"))
        monkeypatch.setattr(old_record, "rebuild", self._noting("rebuild"))
        monkeypatch.setattr(first_replicas, "create", self._noting("create"))
        monkeypatch.setattr(ClusterActions, "tell_addresses", self._noting("addresses"))
        self.poll, self.meet_listed = lambda: asyncio.sleep(0), lambda: None

    def _noting(self, what):
        async def note(*_, **__):
            self.done.append(what)

        return note

    def report(self, **more):
        for node in self.nodes.values():
            node.report = {SUPERVISORS: {"acceptor": Acceptor().to_json(), **more}}

    def fresh(self):
        return [node for name, node in self.nodes.items() if name not in self.silent]

    def leaders_of(self, _identifier):
        return self.has_leader

    def begin(self, **surroundings):
        """Start an election, and return its task."""
        self.links = SupervisorLinks(Hello("cluster", "own", "gateway", ""), LoopClock(), float)
        calls = SimpleNamespace(view=self, clock=LoopClock(), chance=lambda: 1.0)
        election = Election(
            self.folder, calls, PoolKey(), Surroundings(LOST_SECONDS, **surroundings)
        )
        election._client = self.system
        return asyncio.create_task(election.lead())


@pytest.fixture
def pool(monkeypatch):
    """No system partition yet, and an empty folder."""
    return Pool(monkeypatch)


@pytest.fixture
def upgraded(pool):
    """The folder has a release's record."""
    pool.folder.write([("meta", RECORD, b"value")], sync=True)
    return pool


@pytest.fixture
def led(pool):
    """The system partition is whole, and another supervisor has epoch 1."""
    pool.epoch, pool.has_leader, pool.system.view = 1, True, pool
    return pool


@in_virtual_time
async def test_a_record_stays_in_its_folder_until_every_member_answers(upgraded):
    upgraded.silent = "c"
    leading = upgraded.begin()
    await asyncio.sleep(PATIENCE_SECONDS - 0.5)
    assert not leading.done()
    await asyncio.sleep(1)
    assert (leading.result().epoch, leading.result().ended.is_set()) == (0, False)

    upgraded.silent = ""
    await asyncio.sleep(1)

    assert leading.result().ended.is_set() and upgraded.done == []


@in_virtual_time
async def test_no_system_partition_is_created_beside_a_node_of_a_release(pool):
    pool.nodes["c"].report = {}

    leadership = await asyncio.wait_for(pool.begin(), 1)

    assert (leadership.epoch, pool.done) == (0, ["rebuild"])


@pytest.mark.parametrize("silent, creates", [("c", True), ("bc", False)])
@in_virtual_time
async def test_an_empty_supervisor_needs_a_quorum_and_never_leads_on_its_folder(
    pool, silent, creates
):
    pool.silent = silent
    leading = pool.begin()

    await asyncio.sleep(PATIENCE_SECONDS + 1)

    assert ("create" in pool.done, leading.done()) == (creates, False)


@pytest.mark.parametrize(
    "seconds, waits", [(STEERED_SECONDS - 1, False), (STEERED_SECONDS + 1, True)]
)
@in_virtual_time
async def test_an_empty_supervisor_waits_for_one_that_has_the_record(pool, seconds, waits):
    """Its own predecessor is reported for STEERED_SECONDS, and is not waited for after that."""
    pool.report(is_steered=True)
    pool.begin()
    await asyncio.sleep(seconds)
    assert pool.done == []

    pool.report()
    await asyncio.sleep(LOST_SECONDS - 1)
    assert ("rebuild" not in pool.done) is waits
    await asyncio.sleep(2)
    assert "rebuild" in pool.done


@pytest.mark.parametrize("state", [FolderState.COPY, FolderState.MOVING])
@in_virtual_time
async def test_a_folder_whose_move_has_begun_is_never_led_on(upgraded, state):
    folder_copy.mark(upgraded.folder, state)
    leading = upgraded.begin()
    await asyncio.sleep(ORPHANED_SECONDS - 1)
    assert not leading.done(), "more nodes may be found"

    with pytest.raises(RecordRefused):
        await asyncio.wait_for(leading, 2)


@in_virtual_time
async def test_a_system_partition_that_has_lost_its_leader_is_not_created_again(led):
    led.has_leader = False
    led.begin()

    await asyncio.sleep(1)

    assert set(led.done) == {"addresses"}


@in_virtual_time
async def test_a_standby_claims_only_a_free_lease_with_an_epoch_above_all_that_nodes_know(led):
    told = []
    leading = led.begin(on_standby=told.append)
    await asyncio.sleep(0.5)
    assert told == []
    led.system.renewals += 1
    await asyncio.sleep(0.5)
    assert told == [True] and "claim" not in led.system.asked

    led.epoch, led.system.is_free = 5, True

    assert (await leading).epoch == 6


@in_virtual_time
async def test_a_supervisor_that_loses_the_race_for_an_epoch_does_not_lead(led):
    claim, led.system.is_free = led.system.claim, True

    async def too_late(*asked, at_once):
        led.system.let_another_claim()
        return await claim(*asked, at_once=at_once)

    led.system.claim = too_late
    leading = led.begin()
    await asyncio.sleep(0.5)

    assert not leading.done()


@in_virtual_time
async def test_a_supervisor_that_cannot_open_the_account_deposes_nobody(led):
    led.system.is_free, led.system.records = True, {b"account/user": SEALED + bytes(60)}
    led.begin()

    await asyncio.sleep(0.5)

    assert "claim" not in led.system.asked


@in_virtual_time
async def test_a_supervisor_whose_disk_fails_releases_the_lease_and_lets_others_try(led):
    led.system.is_free, led.folder.fail_with = True, "No space left on device"
    leading = led.begin()

    await asyncio.sleep(LEASE_SECONDS - 0.5)

    assert (led.system.asked.count("claim"), led.system.asked[-1]) == (1, "release")
    assert not leading.done()


@in_virtual_time
async def test_releases_are_shut_out_of_a_folder_and_it_is_marked_before_it_is_moved(upgraded, led):
    led.system.head, led.system.is_free, states = Head(), True, []

    def shut_out():
        states.append(folder_copy.state_of(led.folder))

    await led.begin(before_move=shut_out)

    assert states == [FolderState.OWN, FolderState.MOVING]
    assert led.done == [], "it has a record, so it rebuilds none"
    assert led.system.head.is_whole and led.system.records == {RECORD: b"value"}


@in_virtual_time
async def test_an_empty_supervisor_waits_for_one_whose_move_is_half_done(led):
    led.system.head, led.system.is_free = replace(led.system.head, is_whole=False), True
    leading = led.begin()

    await asyncio.sleep(LOST_SECONDS - 0.1)
    assert (led.done, set(led.system.asked)) == ([], {"lease"})

    await leading
    assert led.done == ["rebuild"]


@in_virtual_time
async def test_a_copy_is_never_moved_into_a_new_system_partition(upgraded, led):
    folder_copy.mark(led.folder, FolderState.COPY)
    led.system.head, led.system.is_free = Head(), True

    with pytest.raises(RecordRefused):
        await led.begin()


@pytest.mark.parametrize("trouble", ["", "it is full"])
@in_virtual_time
async def test_a_standby_with_a_bad_disk_does_not_say_that_it_could_take_over(led, trouble):
    told, disk = [], SimpleNamespace(trouble=trouble)
    fitness = SimpleNamespace(candidate=lambda *_, **__: None, stand_by=lambda *_: None, disk=disk)
    led.begin(on_standby=told.append, fitness=fitness)
    await asyncio.sleep(0.2)

    led.system.renewals += 1
    await asyncio.sleep(0.2)

    assert told == [not trouble]
