"""When a supervisor leads, waits or refuses. `simulation/control/` has whole clusters."""

import asyncio
from dataclasses import replace
from types import SimpleNamespace

import pytest

from stator_core.engine.system_partition.creation import Acceptor, Ballot, Proposal
from stator_core.engine.system_partition.head import LEASE_SECONDS, Head
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.cluster_client.view import SUPERVISORS, ClusterView
from stator_node.engine.storage.pool_key import SEALED, PoolKey, PoolKeyRefused
from stator_node.engine.supervisor import first_replicas, old_record
from stator_node.engine.supervisor.actions import ClusterActions
from stator_node.engine.supervisor.election import (
    ELECTING_SECONDS,
    LOOK_SECONDS,
    ORPHANED_SECONDS,
    PATIENCE_SECONDS,
    WARN_AGAIN_SECONDS,
    Election,
    Surroundings,
)
from stator_node.engine.supervisor.old_record import NotYet, RecordRefused
from stator_node.engine.system_partition import folder_copy
from stator_node.engine.system_partition.client import StoreAway
from stator_node.engine.system_partition.epochs import STEERED_SECONDS, SupervisorLinks, with_epoch
from stator_node.engine.system_partition.folder_copy import FolderCopy, FolderState
from stator_node.engine.transport.frame_format import Hello
from stator_node.engine.transport.links import Links
from stator_node.interfaces import StorageFailed
from stator_node.memory import MemoryItemStore
from support.engine.scripted_links import LoopClock
from support.engine.scripted_system import ScriptedSystem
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

    def hears_every_pod(self):
        return ClusterView.hears_every_pod(self)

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


class Health:
    """A `Fitness` and its disk. `told` has what the election has said to them."""

    def __init__(self):
        self.disk, self.trouble, self.is_deferring, self.told, self.keys = self, "", False, [], []
        self.candidate = lambda _view, has_key: self.keys.append(has_key)
        self.defers = lambda *_: self.is_deferring
        self.stand_by = lambda *_: self.told.append("stand by")
        self.check = lambda: self.told.append("check")
        self.write_failed = lambda _: self.told.append("failed")
        self.lead = lambda *_: asyncio.sleep(0, self.told.append("lead"))


def refusing(error):
    def refuse(*_):
        raise error

    return refuse


def agree(pool):
    """The nodes have accepted the first replicas, for a record that is to be moved in."""
    pool.report(acceptor=Acceptor().asked(Ballot(1, "a"), Proposal(tuple("abc"), False)).to_json())


@pytest.mark.parametrize(
    "holder, given, leads",
    [
        ("first", {}, False),
        ("own", {}, True),
        ("first", {"is_alone": True}, True),
        ("first", {"is_dead": bool}, True),
    ],
)
@in_virtual_time
async def test_a_running_lease_is_ignored_only_if_no_other_supervisor_can_hold_it(
    led, holder, given, leads
):
    led.system.head = replace(led.system.head, supervisor=holder)
    leading = led.begin(**given)
    await asyncio.sleep(0.1)
    assert leading.done() is leads


@in_virtual_time
async def test_a_new_leader_puts_its_epoch_on_commands_and_confirms_its_reads(led, monkeypatch):
    noted = []
    monkeypatch.setattr(Links, "ask", lambda *asked: noted.append(asked[5]))
    monkeypatch.setattr(PoolKey, "reload", lambda _: noted.append("key"))
    led.poll, led.meet_listed = (
        lambda: asyncio.sleep(0, noted.append("poll")),
        lambda: noted.append("meet"),
    )
    led.system.is_free, led.silent, led.leave = True, "c", noted.append
    leading = led.begin()
    noted.clear()
    leadership = await leading
    led.links.ask("a", 7, OperationCode.SPLIT, 0, b"", 1.0, None)
    assert noted == ["poll", "meet", "key", "c", with_epoch(2, OperationCode.SPLIT, b"")]

    led.system.let_another_claim()
    with pytest.raises(StoreAway):
        await leadership.confirm()


@in_virtual_time
async def test_a_supervisor_defers_to_a_fitter_one_and_reports_every_failure_of_its_folder(led):
    health = Health()
    health.is_deferring = led.system.is_free = True
    leading = led.begin(fitness=health)
    await asyncio.sleep(0.2)
    assert set(health.told) == {"stand by"} and all(health.keys)
    health.is_deferring, led.folder.fail_with = False, "full"
    await asyncio.sleep(1)
    assert health.told[-2:] == ["check", "failed"]

    led.folder.fail_with = None
    leadership = await leading
    led.folder.fail_with = "full"
    with pytest.raises(StorageFailed):
        leadership.store.sync()
    assert health.told[-2:] == ["lead", "failed"]


@in_virtual_time
async def test_a_supervisor_whose_key_is_refused_says_so_at_once_or_ends_if_alone(
    led, monkeypatch, caplog
):
    monkeypatch.setattr(PoolKey, "open", refusing(PoolKeyRefused("another key")))
    led.system.records, health, standby = {b"account/1": b"sealed"}, Health(), []
    with pytest.raises(PoolKeyRefused):
        await asyncio.wait_for(led.begin(is_alone=True), 1)

    led.begin(fitness=health, on_standby=standby.append)
    await asyncio.sleep(0.1)
    assert (health.keys, standby, caplog.text.count("another key")) == (
        [True, False],
        [False] * 2,
        1,
    )


@in_virtual_time
async def test_why_it_waits_is_logged_after_its_patience_when_that_changes_and_now_and_then(
    pool, caplog
):
    await asyncio.sleep(1_000)
    pool.epoch = 1
    pool.begin()
    for pool.silent, seconds, count in (
        ("", PATIENCE_SECONDS - 0.1, 0),
        ("", 2, 1),
        ("c", 2, 2),
        ("c", WARN_AGAIN_SECONDS, 3),
    ):
        pool.done.clear()
        await asyncio.sleep(seconds)
        assert len(caplog.messages) == count
    assert caplog.messages[0].endswith("3 nodes answer") and caplog.messages[1].endswith(
        "do not: c"
    )
    assert len(pool.done) == pytest.approx(WARN_AGAIN_SECONDS / (1.5 * LOOK_SECONDS), abs=1)


@in_virtual_time
async def test_first_replicas_that_elect_nobody_are_created_again_with_a_new_ballot(
    pool, monkeypatch
):
    attempts = []

    async def create(_view, nodes, attempt, *, is_new):
        attempts.append((nodes, attempt, is_new))
        return True

    monkeypatch.setattr(first_replicas, "create", create)
    agree(pool)
    pool.begin(unanswered=lambda: 2)
    await asyncio.sleep(2.5 * ELECTING_SECONDS)
    assert attempts == [(5, number, None) for number in (1, 2, 3)]


@pytest.mark.parametrize(
    "nodes, silent, unanswered, is_refused",
    [("a", "", 0, True), ("", "", 0, False), ("ab", "b", 0, False), ("a", "", 1, False)],
)
@in_virtual_time
async def test_a_copy_is_called_orphaned_only_when_every_node_has_answered(
    pool, nodes, silent, unanswered, is_refused
):
    folder_copy.mark(pool.folder, FolderState.COPY)
    pool.nodes, pool.silent = {name: pool.nodes[name] for name in nodes}, silent
    leading = pool.begin(unanswered=lambda: unanswered)
    await asyncio.sleep(ORPHANED_SECONDS + 1)
    assert (leading.done() and isinstance(leading.exception(), RecordRefused)) is is_refused


@pytest.mark.parametrize("is_begun", [True, False])
@in_virtual_time
async def test_an_outdated_record_is_neither_served_nor_moved_in(upgraded, monkeypatch, is_begun):
    monkeypatch.setattr(old_record, "check", refusing(RecordRefused("outdated")))
    if is_begun:
        agree(upgraded)
        upgraded.system.head, upgraded.has_leader, upgraded.system.is_free = Head(), True, True
    (health := Health()).is_deferring = True
    with pytest.raises(RecordRefused):
        await asyncio.wait_for(upgraded.begin(fitness=health), 1)


@in_virtual_time
async def test_an_empty_folder_does_not_replace_a_record_that_is_being_moved_in(pool):
    agree(pool)
    pool.system.head, pool.has_leader, pool.system.is_free = Head(), True, True
    pool.begin()
    await asyncio.sleep(1)
    assert set(pool.system.asked) == {"lease"}


@pytest.mark.parametrize(
    "silent, is_alone, done", [("abc", False, set()), ("bc", True, set()), ("c", True, {"create"})]
)
@in_virtual_time
async def test_a_folder_is_not_served_from_without_nodes_or_by_a_process_that_is_alone(
    upgraded, silent, is_alone, done
):
    upgraded.silent = silent
    leading = upgraded.begin(is_alone=is_alone)
    await asyncio.sleep(PATIENCE_SECONDS + 1)
    assert not leading.done() and set(upgraded.done) == done


@in_virtual_time
async def test_a_leader_on_its_folder_stops_when_a_node_knows_an_epoch(upgraded):
    upgraded.silent = "c"
    leadership = await upgraded.begin(fitness=(health := Health()))
    upgraded.epoch = 1
    await asyncio.sleep(1)
    assert leadership.ended.is_set() and health.told == []


@in_virtual_time
async def test_a_rebuild_counts_its_wait_from_when_the_mover_was_given_up(pool, monkeypatch):
    waits = []

    async def rebuild(_folder, _view, waited, *_, **__):
        waits.append(waited)
        raise NotYet("a node is silent")

    monkeypatch.setattr(old_record, "rebuild", rebuild)
    agree(pool)
    pool.system.head, pool.has_leader, pool.system.is_free = Head(), True, True
    pool.begin()
    await asyncio.sleep(LOST_SECONDS + 2)
    assert 1 < waits[-1] <= 2


@in_virtual_time
async def test_a_silent_member_is_waited_for_no_longer_than_the_patience(upgraded, monkeypatch):
    monkeypatch.setattr(Election, "_waited", lambda _: PATIENCE_SECONDS)
    upgraded.silent = "c"
    assert (await asyncio.wait_for(upgraded.begin(), 1)).epoch == 0


@in_virtual_time
async def test_a_key_that_is_refused_after_the_claim_is_no_fault_of_the_disk(led, monkeypatch):
    monkeypatch.setattr(FolderCopy, "load", refusing(PoolKeyRefused("another key")))
    led.system.is_free, health = True, Health()
    led.begin(fitness=health)
    await asyncio.sleep(0.2)
    assert "release" in led.system.asked and "failed" not in health.told


@in_virtual_time
async def test_a_slow_takeover_keeps_the_nodes_that_this_process_has_started(led):
    """The record has their ports from before the restart, at which nobody will ever answer."""
    led.silent, led.leave = "bc", led.nodes.pop

    await asyncio.wait_for(led.begin(is_alone=True, has_started=lambda it: it == "b"), 1)

    assert list(led.nodes) == ["a", "b"]
