"""A supervisor takes over a control store that has gone back in time."""

from types import SimpleNamespace

import pytest

from simulation.quorum_recovery.recovery_world import pool_of
from stator_core.engine.quorum_recovery.catalog import NO_EXPIRY
from stator_core.engine.quorum_recovery.record import MARGIN, Recovery, TableLoss
from stator_core.engine.system_partition.records import SYSTEM_NAME
from stator_core.model.tables.deleted import table_undeleted
from stator_core.model.tables.table import Fill, TimeToLive
from stator_node.engine.supervisor import record, recoveries
from stator_node.engine.system_partition.leadership import NotYet
from stator_node.engine.tables.catalog import Catalog
from stator_node.engine.tables.deletion_log import DeletionLog
from stator_node.interfaces import StorageFailed
from stator_node.memory import MemoryItemStore
from support.deleted_tables.kept_tables import kept
from support.engine.partition_states import table_of

OF_SYSTEM = Recovery("id", 7, 1_000.0, "ann", losses=(TableLoss(SYSTEM_NAME, SYSTEM_NAME, 900.0),))


def view_of(*, is_silent=False):
    """Of one node without replicas."""
    node = SimpleNamespace(node_id="n1", replicas={})
    links = SimpleNamespace(hello=SimpleNamespace(excluded=()), format_level=1)
    fresh = [] if is_silent else [node]
    return SimpleNamespace(
        nodes={"n1": node}, fresh=lambda: fresh, links=links, replicas_of=lambda _: []
    )


def test_a_silent_node_is_waited_for_five_minutes_if_a_recovered_partition_has_no_leader():
    with pytest.raises(NotYet, match="start node n1"):
        recoveries.check_reports(view_of(is_silent=True), [OF_SYSTEM], 1_299.0)

    recoveries.check_reports(view_of(is_silent=True), [OF_SYSTEM], 1_301.0)
    recoveries.check_reports(view_of(), [OF_SYSTEM], 1_001.0)


class FailingStore(MemoryItemStore):
    """Refuses a large write, and all after `writes_left`."""

    writes_left = 1_000

    def write(self, operations, *, sync):
        self.writes_left -= 1
        if self.writes_left < 0 or len(operations) > recoveries.TABLES_IN_A_WRITE + 4:
            raise StorageFailed("the write is refused")
        super().write(operations, sync=sync)


def test_many_tables_are_corrected_in_several_writes_and_again_after_a_failure():
    store, expiry = FailingStore(), TimeToLive("at", "ENABLED", 4.0)
    catalog = Catalog(store)
    for number in range(3, 113):
        table = table_of(number).changed(name=f"T{number}", status="ACTIVE", time_to_live=expiry)
        catalog.save(table)
    store.writes_left = 5
    with pytest.raises(StorageFailed):
        recoveries.take_over(store, view_of(), [OF_SYSTEM], recoveries.OwnCopy())
    store.writes_left = 1_000

    recoveries.take_over(store, view_of(), [OF_SYSTEM], recoveries.OwnCopy())

    assert [each.expires_by for each in Catalog(store).tables.values()] == [None] * 110
    (entry,) = recoveries.read(store)
    assert len(entry.unconfirmed) == 110
    assert [each.count(NO_EXPIRY.format("at")) for each in entry.notes.values()] == [1] * 110


@pytest.mark.long
def test_each_of_two_recoveries_keeps_the_items_and_cancels_a_drain():
    with pool_of() as pool:
        for survivor, *lost in (("n1", "n2", "n3"), ("n3", "n1", "n2")):
            pool.put(survivor)
            node_id = pool.node(survivor).host.node_id
            pool.leader.node.loop.call_soon(pool.leader.supervisor.membership.drain, node_id)
            pool.run(1)
            pool.lose(*lost)

            pool.recover()
            for each in lost:
                pool.lose_volume(each)
            pool.until_whole()

            store = pool.leader.leadership.store
            assert record.read(store).draining == set()
            assert f"{node_id} is cancelled" in recoveries.read(store)[-1].notes[SYSTEM_NAME]
        assert (pool.scan(), len(recoveries.excluded_nodes(store))) == (["n1", "n3"], 4)


@pytest.mark.long
def test_a_table_and_a_tag_that_the_system_replica_has_missed_are_kept():
    with pool_of() as pool:
        name, system = next((at.name, it) for at, it in pool.system_replicas() if not it.raft.leads)
        system.lacks_room = True  # It stands still, while the other replicas of its node go on.
        pool.create_table("Missed")
        pool.put("kept", table="Missed")
        arn = pool.leader.catalog.tables["Music"].arn
        pool.ask("TagResource", ResourceArn=arn, Tags=[{"Key": "secret", "Value": "yes"}])
        pool.run(2)
        pool.lose(*(lost := sorted({"n1", "n2", "n3"} - {name})))
        system.lacks_room = False

        pool.recover()
        for each in lost:
            pool.lose_volume(each)
        pool.until_whole()

        pool.create_table("Later")  # The world fails if an identifier is given twice.
        assert pool.scan("Missed") == ["kept"]
        assert pool.leader.catalog.tables["Music"].tags == (("secret", "yes"),)
        store, told = pool.leader.leadership.store, []
        (shown,) = recoveries.status(store, store.epoch, 0.0)
        assert (shown["State"], sorted(shown["Notes"])) == ("FINISHED", ["Missed", "Music"])
        assert recoveries.status(store, store.epoch, shown["ConfirmedAt"] + 36 * 86_400) == []

        loop = pool.leader.node.loop
        for _ in range(2):
            loop.call_soon(recoveries.reconcile, store, [told.append], DeletionLog())
            pool.run(1)
        (rewind,) = told
        assert rewind.includes_records
        assert rewind.lost_writes == rewind.unconfirmed == {"Missed", "Music"}


@pytest.mark.parametrize("is_silent, count", [(False, 0), (True, 110)])
def test_kept_tables_without_replicas_end_only_if_all_nodes_say_so(is_silent, count):
    store = FailingStore()
    catalog = Catalog(store)
    for number in range(3, 113):
        catalog.save_deleted(kept(table_of(number)))

    recoveries.take_over(store, view_of(is_silent=is_silent), [OF_SYSTEM], recoveries.OwnCopy())

    assert len(Catalog(store).kept()) == count


def test_each_purge_is_audited_once_even_if_the_correction_was_interrupted():
    store, deletions, events = FailingStore(), DeletionLog(), []
    deletions.audit = lambda name, members: events.append((name, members["Evidence"]))
    catalog = Catalog(store)
    for number in range(3, 113):
        catalog.save_deleted(kept(table_of(number).changed(name=f"T{number}")))
    store.writes_left = 5
    with pytest.raises(StorageFailed):
        recoveries.take_over(store, view_of(), [OF_SYSTEM], recoveries.OwnCopy())
    store.writes_left = 1_000

    for _ in range(2):
        recoveries.take_over(store, view_of(), [OF_SYSTEM], recoveries.OwnCopy())
        recoveries.reconcile(store, [], deletions)

    assert events == [("StatorTablePurged", "NoReplicaLeft")] * 110


def test_revisions_go_on_above_those_that_were_lost():
    catalog = Catalog(store := MemoryItemStore())
    catalog.save(table_of(3).changed(name="Old", status="ACTIVE"))
    catalog.save_deleted(kept(table_of(5)))
    lost = catalog.revision + MARGIN

    recoveries.take_over(store, view_of(is_silent=True), [OF_SYSTEM], recoveries.OwnCopy())

    catalog = Catalog(store)
    old, (deleted,) = catalog.tables["Old"], catalog.kept()
    assert lost < old.revision < deleted.revision < catalog.save(table_of(6)).revision


def test_a_replica_that_has_missed_an_undeletion_does_not_end_the_fill_of_the_indexes():
    deleted = kept(table_of(3))
    unfinished = table_undeleted(deleted, deleted.name, "new", 5.0).changed(fill=Fill(is_done=True))
    Catalog(store := MemoryItemStore()).save(unfinished)
    view = view_of()
    view.replicas_of = lambda _: [SimpleNamespace(table=deleted)]

    recoveries.take_over(store, view, [Recovery("id", 7, 1_000.0, "ann")], recoveries.OwnCopy())

    assert Catalog(store).tables[deleted.name].status == "CREATING"
