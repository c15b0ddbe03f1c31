"""When a supervisor leads, waits or refuses. `simulation/control/` has whole clusters."""

import asyncio
from dataclasses import replace
from types import SimpleNamespace

import pytest

from stator_core.engine.system_partition.head import LEASE_SECONDS
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.cluster_client.view import hold_seconds
from stator_node.engine.storage import exclusions
from stator_node.engine.storage.pool_key import SEALED, PoolKey, PoolKeyRefused
from stator_node.engine.supervisor.actions import ClusterActions
from stator_node.engine.supervisor.election import (
    LOOK_SECONDS,
    PATIENCE_SECONDS,
    WARN_AGAIN_SECONDS,
    Election,
    Surroundings,
)
from stator_node.engine.system_partition.client import StoreAway
from stator_node.engine.system_partition.epochs import SupervisorLinks, with_epoch
from stator_node.engine.system_partition.folder_copy import FolderCopy
from stator_node.engine.system_partition.leadership import NotYet
from stator_node.engine.transport.frame_format import Hello
from stator_node.engine.transport.links import Links
from stator_node.interfaces import StorageDamaged, StorageFailed
from stator_node.memory import MemoryItemStore
from support.engine.scripted_links import LoopClock
from support.engine.scripted_system import ScriptedSystem
from support.virtual_hosts import in_virtual_time


class Pool:
    """A supervisor's view of the nodes a, b and c. `done` has what it has asked of them."""

    def __init__(self, monkeypatch):
        self.epoch, self.silent, self.done, self.has_leader = 0, "", [], False
        self.folder, self.system = MemoryItemStore(), ScriptedSystem()
        self.nodes = {name: SimpleNamespace(node_id=name, replicas={}) for name in "abc"}
        self.incarnation = "born"
        monkeypatch.setattr(ClusterActions, "tell_addresses", self._noting("addresses"))
        self.poll, self.meet_listed = lambda: asyncio.sleep(0), lambda: None

    def _noting(self, what):
        async def note(*_, **__):
            self.done.append(what)

        return note

    def fresh(self):
        return [node for name, node in self.nodes.items() if name not in self.silent]

    def leaders_of(self, _identifier):
        leader = SimpleNamespace(descriptor=SimpleNamespace(partition_id=0))
        return [leader] if self.has_leader else []

    def begin(self, **surroundings):
        """Start an election, and return its task."""
        self.links = SupervisorLinks(Hello("cluster", "own", "gateway", ""), LoopClock(), float)
        self.links.hello.incarnation.take(self.incarnation)
        calls = SimpleNamespace(view=self, clock=LoopClock(), chance=lambda: 1.0)
        election = Election(self.folder, calls, PoolKey(), Surroundings(**surroundings))
        election._client = self.system
        return asyncio.create_task(election.lead())


@pytest.fixture
def pool(monkeypatch):
    """The system partition has no leader, and the folder is empty."""
    return Pool(monkeypatch)


@pytest.fixture
def led(pool):
    """Another supervisor has epoch 1."""
    pool.epoch, pool.has_leader, pool.system.view = 1, True, pool
    return pool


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
async def test_in_a_starved_cluster_a_standby_gives_the_leader_more_time(led):
    led.system.grace_seconds = lambda: 2.0
    leading = led.begin()
    await asyncio.sleep(1)

    led.system.is_free = True
    await asyncio.sleep(1.8)
    assert "claim" not in led.system.asked
    await asyncio.sleep(0.6)
    assert leading.done()


@pytest.mark.parametrize("size, holds", [(3, False), (500, True)])
@in_virtual_time
async def test_a_standby_lets_a_large_pool_hold_its_reports_only_while_another_leads(
    led, size, holds
):
    led.nodes = {str(it): SimpleNamespace(node_id=str(it)) for it in range(size)}
    polls = []
    led.poll, led.long_poll = lambda: asyncio.sleep(0, polls.append(0)), polls.append
    await asyncio.sleep(1_000)
    led.begin()
    await asyncio.sleep(0.2)
    assert polls[0] == 0 and set(polls[1:]) == {hold_seconds(size)} and any(polls) is holds

    led.has_leader = False
    await asyncio.sleep(1.5 * LOOK_SECONDS)
    assert bool(polls[-1]) is holds
    await asyncio.sleep(LOOK_SECONDS)
    assert polls[-1] == 0


@in_virtual_time
async def test_a_supervisor_claims_no_lease_while_it_could_not_write(led):
    led.system.is_free, led.system.has_majority = True, lambda *_: False
    leading = led.begin()
    await asyncio.sleep(0.5)
    assert "claim" not in led.system.asked

    led.system.has_majority = lambda *_: True
    assert (await leading).epoch == 2


@in_virtual_time
async def test_a_node_that_has_a_link_but_has_not_reported_counts_for_no_majority(led):
    led.silent, led.leave = "bc", led.nodes.pop
    led.system.is_free, led.system.has_majority = True, lambda without=(): len(without) < 2
    led.begin()
    await asyncio.sleep(0.5)

    assert "claim" not in led.system.asked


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


@pytest.mark.parametrize("silent, is_named", [("c", False), ("bc", True), ("abc", True)])
@in_virtual_time
async def test_a_recovery_is_suggested_only_once_two_nodes_are_silent(
    pool, caplog, silent, is_named
):
    pool.silent = silent
    pool.begin()

    await asyncio.sleep(PATIENCE_SECONDS + 1)

    assert f"{3 - len(silent)} nodes answer" in caplog.text
    assert ("stator recover" in caplog.text) is is_named


@in_virtual_time
async def test_a_supervisor_whose_folder_is_damaged_gives_up(led, monkeypatch):
    monkeypatch.setattr(FolderCopy, "load", refusing(StorageDamaged("a block")))
    led.system.is_free = True

    with pytest.raises(StorageDamaged):
        await asyncio.wait_for(led.begin(), 1)


@pytest.mark.parametrize("is_alone", [False, True])
@in_virtual_time
async def test_a_new_leader_is_announced_unless_it_is_alone(led, caplog, is_alone):
    caplog.set_level("INFO")
    led.system.is_free = True

    await led.begin(is_alone=is_alone)

    assert ("this supervisor leads, with epoch 2" in caplog.messages) is not is_alone


@in_virtual_time
async def test_a_supervisor_whose_key_opens_the_account_again_tells_the_leader(led):
    led.system.records, health = {b"account/user": SEALED + bytes(60)}, Health()
    led.begin(fitness=health)
    await asyncio.sleep(0.2)
    assert health.keys[-1] is False

    led.system.records = {}
    await asyncio.sleep(0.2)

    assert health.keys[-1] is True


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


@in_virtual_time
async def test_without_a_pool_it_waits_for_ever_and_names_the_command(pool, caplog):
    pool.incarnation = ""
    leading = pool.begin()

    await asyncio.sleep(600)

    assert not leading.done() and pool.system.asked == []
    assert "stator cluster init" in caplog.messages[-1]


@in_virtual_time
async def test_nothing_is_claimed_while_the_preparation_waits(led):
    async def prepare():
        raise NotYet("not prepared")

    led.begin(is_alone=True, prepare=prepare)
    await asyncio.sleep(1)
    assert led.system.asked == []


@pytest.mark.parametrize("copy_of, excluded", [("born", ["lost"]), ("", ["lost"]), ("another", [])])
@in_virtual_time
async def test_only_a_copy_of_this_pool_says_who_is_excluded(led, copy_of, excluded):
    await FolderCopy(led.folder, led.system, led.system.head, PoolKey()).load(copy_of)
    led.folder.write([exclusions.operation(["lost"])], sync=True)
    led.begin()
    await asyncio.sleep(0.1)
    assert list(led.links.hello.excluded) == excluded
