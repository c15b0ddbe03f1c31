"""The supervisor's part of a quorum recovery: it corrects the control store before it leads.

    recoveries   in the control store, with a checksum: JSON of `entries`, each an `Entry`, and
                 of `notes`, those of a correction that is stored only in part, and of `events`,
                 each a `DeletionEvent` that is not logged yet

A recovery ends by deposing the supervisor, so its successor always passes through `take_over`.
Invariant: after a recovery nothing acts on the control store until it is reconciled. `take_over`
corrects the catalog before the supervisor leads, and `reconcile` has the features correct their
records before the control role starts.
"""

from __future__ import annotations

import logging
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import suppress
from itertools import count
from typing import Any, Final, NamedTuple

from stator_core.engine.partitions.descriptor import HashRange, gaps_between
from stator_core.engine.quorum_recovery import answers, fills
from stator_core.engine.quorum_recovery.catalog import (
    Corrections,
    Description,
    corrections,
)
from stator_core.engine.quorum_recovery.evidence import (
    DeletionEvent,
    NoReplicaLeft,
    events_of,
    no_replica_left,
)
from stator_core.engine.quorum_recovery.record import (
    MARGIN,
    OF_DELETED,
    RECOVERIES_KEPT,
    RECOVERIES_KEY,
    Recovery,
    TableLoss,
    decode,
    earliest_times,
    encode,
)
from stator_core.engine.quorum_recovery.rewind import Notes, Rewind
from stator_core.engine.quorum_recovery.survey import keyspace_of
from stator_core.engine.system_partition.records import SYSTEM_IDENTIFIER, SYSTEM_NAME, TOKENS_NAME
from stator_core.model.formats.item_format import Damaged
from stator_core.model.formats.log_format import LogDamaged
from stator_core.model.tables.status import table_active
from stator_core.model.tables.table import Table
from stator_node.engine.cluster_client.reported_replica import ReportedReplica
from stator_node.engine.cluster_client.reports import identifiers_of
from stator_node.engine.cluster_client.view import ClusterView
from stator_node.engine.quorum_recovery.coordinator import stored_recoveries
from stator_node.engine.supervisor import record as supervisor_record
from stator_node.engine.supervisor.record import SupervisorRecord
from stator_node.engine.system_partition.leadership import NotYet
from stator_node.engine.tables.catalog import Catalog, revisions_operation
from stator_node.engine.tables.deletion_log import DeletionLog
from stator_node.interfaces import ItemStore, Operation

logger = logging.getLogger(__name__)

SHOWN_SECONDS: Final = 35 * 86_400  # as long as the archive can have what was lost
UNFINISHED: Final = "a quorum recovery is not finished; if it has stopped, run `recover` again"
# How long a silent node is waited for, if it may have the only recent description of a table.
SILENCE_SECONDS_MAX: Final = 300.0
TABLES_IN_A_WRITE: Final = 100


class Entry(NamedTuple):
    """`notes`, `unconfirmed` and `protected` are those of its `Rewind`."""

    recovery: Recovery
    notes: dict[str, str]
    is_reconciled: bool = False
    unconfirmed: Sequence[str] = ()
    protected: Sequence[str] = ()


class OwnCopy(NamedTuple):
    """The catalog in a supervisor's directory, and the epoch of the last recovery that it knows."""

    tables: Sequence[Table] = ()
    epoch: int = 0


def read(store: ItemStore) -> list[Entry]:
    """Raises log_format.LogDamaged, ValueError."""
    if (stored := store.get_from("meta", RECOVERIES_KEY)) is None:
        return []
    return [
        Entry(
            Recovery.from_json(members),
            notes,
            is_reconciled,
            members.get("unconfirmed", ()),
            members.get("protected", ()),
        )
        for members, notes, is_reconciled in decode(stored)["entries"]
    ]


def own_copy(folder: ItemStore, recoveries: Sequence[Recovery]) -> OwnCopy:
    """Read it before the recovered records replace it. It may have what the survivor has missed."""
    with suppress(Damaged, LogDamaged, ValueError):
        epoch = _last_epoch(read(folder))
        if any(each.epoch > epoch for each in recoveries):
            return OwnCopy([*Catalog(folder).tables.values()], epoch)
    return OwnCopy()


def excluded_nodes(store: ItemStore) -> dict[str, str]:
    """Return the pod of each node that the recorded recoveries have excluded."""
    return {it.node_id: it.pod for each in read(store) for it in each.recovery.lost_nodes}


async def on_nodes(view: ClusterView) -> Sequence[Recovery]:
    return (await stored_recoveries(view))[0] if view.links.hello.excluded else ()


def status(
    store: ItemStore, epoch: int, now: float, stored: Sequence[Recovery] = ()
) -> list[dict[str, Any]]:
    """`stored` are the nodes' records, which also have the items that were given up since."""
    damaged = {each.epoch: each.damaged_items for each in stored}

    def completed(recovery: Recovery) -> Recovery:
        return recovery.extended(damaged_items=damaged.get(recovery.epoch, ()))

    return [
        answers.of_recovery(completed(each.recovery), epoch) | {"Notes": each.notes}
        for each in read(store)
        if now - each.recovery.confirmed_at < SHOWN_SECONDS
    ]


def unfinished(view: ClusterView, recoveries: Sequence[Recovery]) -> list[str]:
    """Return a sentence for the status, if a recovery has begun and not ended."""
    return [UNFINISHED] if any(each.epoch > view.epoch for each in recoveries) else []


async def finished(view: ClusterView, epoch: int) -> list[Recovery]:
    """Return the recoveries before the epoch that is about to be claimed. Raises NotYet."""
    if not view.links.hello.excluded:
        return []
    recoveries, answered = await stored_recoveries(view)
    for leader in view.leaders_of(SYSTEM_IDENTIFIER):
        if (
            view.nodes[leader.node_id].report.excluded is not None
            and leader.node_id not in answered
        ):
            raise NotYet(f"node {leader.node_id} has not said whether a recovery is under way")
    if any(each.epoch >= epoch and each.includes_system for each in recoveries):
        raise NotYet(UNFINISHED)
    return [each for each in recoveries if each.epoch < epoch]


def check_reports(view: ClusterView, recoveries: Sequence[Recovery], now: float) -> None:
    """Raise NotYet while a silent node may hold what the catalog must be corrected from."""
    recent = [it for it in recoveries if abs(now - it.confirmed_at) < SILENCE_SECONDS_MAX]
    if recent and (silent := view.nodes.keys() - {each.node_id for each in view.fresh()}):
        led = {each.descriptor.table_name for each in _replicas(view) if view.leads(each)}
        lost = {loss.name for each in recent if each.includes_system for loss in each.losses}
        lost.discard(TOKENS_NAME)
        if missing := {name for name in lost - led if not name.endswith(OF_DELETED)}:
            raise NotYet(
                f"the recovered {min(missing)} has no leader: start node {min(silent)}, "
                f"which is waited for {SILENCE_SECONDS_MAX:.0f} s from the recovery"
            )


def take_over(
    store: ItemStore, view: ClusterView, recoveries: Sequence[Recovery], copy: OwnCopy
) -> None:
    """Record the recoveries that are new, and correct the catalog and the supervisor's record."""
    entries = read(store)
    if not (new := [each for each in recoveries if each.epoch > _last_epoch(entries)]):
        return
    catalog, record = Catalog(store), supervisor_record.read(store) or SupervisorRecord()
    found = Corrections(dict(catalog.tables), dict(catalog.deleted))
    recorded = _table_ids((*catalog.tables.values(), *catalog.deleted.values()))
    known, first_free = dict(recorded), catalog.next_identifier
    _note_lost_nodes(record, view)
    if any(each.includes_system for each in new):
        # A copy from before an earlier recovery has changes that were given up then.
        copied = copy.tables if copy.epoch >= _last_epoch(entries) else ()
        found = _corrected(catalog, view, copied, new[-1].confirmed_at)
        known |= _table_ids(each.table for each in _replicas(view))
        first_free = max([first_free, *known]) + MARGIN
        _correct_record(record, view, found.notes)
    found.tables |= _activated(found.tables, view)
    heard = {each.node_id for each in view.fresh()}
    silent = (view.nodes.keys() | record.members.keys()) - set(view.links.hello.excluded) - heard
    vanished = _take_vanished(found, catalog, view, all_answer=not silent)
    found.notes.merge(_content(store).get("notes", {}))
    events = [*dict.fromkeys(_unlogged(store) + found.events)]
    held = _held_ranges(view)
    covered = {key for key, ranges in held.items() if not any(gaps_between(sorted(ranges)))}
    new[-1] = new[-1].extended(losses=fills.without_survivor(found.tables.values(), covered))
    lost = earliest_times(loss for each in new for loss in each.by_identifier)
    new[-1] = new[-1].extended(losses=_under_present_names(found.tables.values(), lost))
    rewind = _rewind([Entry(each, found.notes, False, sorted(found.unconfirmed)) for each in new])
    losses = sorted((loss for each in new for loss in each.losses), key=lambda it: -it.since)
    since = {each.name: each.since for each in losses}
    identifiers = count(first_free)
    tables = [
        fills.restarted(it, rewind, since, covered, identifiers, has_survivor=it.identifier in held)
        for it in found.tables.values()
    ]
    tables, deleted = (
        [fills.restarted_kept(it, rewind.notes, lost, covered, identifiers) for it in some]
        for some in (tables, [*found.deleted.values()])
    )
    revisions = count(_first_revision(catalog, view, rewind))
    tables, deleted = (_revised(it, catalog, rewind, revisions) for it in (tables, deleted))
    kept = _table_ids((*tables, *deleted))
    record.gone = record.gone.including(
        identifier
        for identifier in known
        if identifier not in kept
        if identifier in recorded or identifier >= catalog.next_identifier
    )
    protected = [it.name for it in found.tables.values() if it.fill and it.deletion_protection]
    entries += [Entry(it, rewind.notes, False, sorted(rewind.unconfirmed), protected) for it in new]
    unwritten = _store_beforehand(
        store, catalog, tables, deleted, notes=rewind.notes, events=events
    )
    _remove_vanished(store, catalog, vanished, _stored(read(store), events, notes=rewind.notes))
    operations = Catalog.begun(*unwritten, next(identifiers))
    operations.append(revisions_operation(next(revisions)))
    operations += catalog.removals(found.tables.keys(), found.deleted.keys())
    store.write([*operations, record.operation(), _stored(entries, events)], sync=True)


def _first_revision(catalog: Catalog, view: ClusterView, rewind: Rewind) -> int:
    """Return one above all that were given. A silent node or a gateway may hold a lost one.

    The step grows with the epoch, so it also passes the step of an earlier recovery that was lost.
    """
    if not rewind.includes_records:
        return catalog.revision + 1
    known = max([catalog.revision, *(each.table.revision for each in _replicas(view))])
    return known + rewind.epoch * MARGIN


def _revised(
    tables: list[Table], catalog: Catalog, rewind: Rewind, revisions: Iterator[int]
) -> list[Table]:
    """Give new revisions to the corrected tables, and to all if the records have gone back."""
    recorded = catalog.deleted | {each.identifier: each for each in catalog.tables.values()}
    return [
        table.changed(revision=next(revisions))
        if rewind.includes_records or table != recorded[table.identifier]
        else table
        for table in tables
    ]


def _under_present_names(tables: Iterable[Table], lost: dict[int, float]) -> Iterator[TableLoss]:
    """Yield the losses of undeleted tables, which the plan may have known by other names."""
    for table in tables:
        for identifier in lost.keys() & identifiers_of(table) if table.undeletions else ():
            of = keyspace_of(table, identifier)
            yield TableLoss(of.name, of.table_name, lost[identifier], of.strong_group)


def reconcile(
    store: ItemStore, reconcilers: Iterable[Callable[[Rewind], None]], deletions: DeletionLog
) -> None:
    """Tell them of the recoveries that are new, at least once. Raises StorageFailed."""
    entries = read(store)
    if not (due := [each for each in entries if not each.is_reconciled]):
        return
    for event, name, table_id, evidence, reason in _unlogged(store):
        deletions.note(event, {"TableName": name, "TableId": table_id}, evidence, reason)
    rewind = _rewind(due)
    for each in reconcilers:
        each(rewind)
    for name, note in rewind.notes.items():
        logger.warning("after the quorum recovery, %s needs attention: %s", name, note)
    done = [it if it.is_reconciled else Entry(it.recovery, rewind.notes, True) for it in entries]
    store.write([_stored(done)], sync=True)


def _rewind(entries: Sequence[Entry]) -> Rewind:
    losses = [loss for each in entries for loss in each.recovery.losses]
    rewind = Rewind(
        _last_epoch(entries),
        any(each.recovery.includes_system for each in entries),
        frozenset(it.name for it in losses if it.name == it.table_name and it.name != SYSTEM_NAME),
        frozenset(it.table_name for it in losses if it.name != it.table_name),
        frozenset(name for each in entries for name in each.unconfirmed),
        frozenset(name for each in entries for name in each.protected),
    )
    for each in entries:
        rewind.notes.merge(each.notes)
    return rewind


def _corrected(
    catalog: Catalog, view: ClusterView, copied: Iterable[Table], kept_from: float
) -> Corrections:
    def confirms(replica: ReportedReplica) -> bool:
        """The partitions of a deleted index are told nothing more, so no index confirms."""
        partition = replica.descriptor
        # A lone voter may have been recovered without the mark.
        is_recovered = replica.is_unconfirmed or len(partition.voters) == 1
        is_of_table = partition.table_identifier == replica.table.identifier
        return is_of_table and view.leads(replica) and not is_recovered

    described = {
        (id(it.table), confirms(it)): Description(it.table, confirms(it)) for it in _replicas(view)
    }
    tables = catalog.tables.values()
    deleted = catalog.deleted.values()
    return corrections(
        tables,
        catalog.next_identifier,
        described.values(),
        copied,
        deleted=deleted,
        kept_from=kept_from,
    )


def _take_vanished(
    found: Corrections, catalog: Catalog, view: ClusterView, *, all_answer: bool
) -> list[NoReplicaLeft]:
    """Take out the deleted tables of which no node has anything: nobody would report their end."""
    vanished = []
    for key in catalog.deleted.keys() & found.deleted.keys():
        if it := no_replica_left(found.deleted[key], view.replicas_of(key), all_answer=all_answer):
            found.events += events_of(it, found.deleted.pop(key), is_kept=False)
            vanished.append(it)
    return vanished


def _remove_vanished(
    store: ItemStore, catalog: Catalog, vanished: list[NoReplicaLeft], told: Operation
) -> None:
    """One write may not hold all. `told` goes first, because it has the events of their end."""
    if vanished:
        store.write([told], sync=True)
    for each in vanished:
        catalog.remove_deleted(each.table)


def _activated(tables: dict[str, Table], view: ClusterView) -> dict[str, Table]:
    """Partitions serve a filled table before it is ACTIVE, and then take no more of a job."""
    return {
        name: table_active(table)
        for name, table in tables.items()
        if table.status == "CREATING" and table.fill and table.replication is None
        # A replica that has missed an undeletion has no fill either.
        if any(
            each.table.fill is None and each.table.table_id == table.table_id
            for each in view.replicas_of(table.identifier)
        )
    }


def _note_lost_nodes(record: SupervisorRecord, view: ClusterView) -> None:
    lost = set(view.links.hello.excluded)
    record.replaced |= lost
    # The planner then creates the missing partitions of new tables on other nodes.
    record.recorded = {key: it for key, it in record.recorded.items() if not it.node_ids & lost}
    used = (each.descriptor.partition_id + 1 for each in _replicas(view))
    record.next_partition_id = max([record.next_partition_id, *used])


def _correct_record(record: SupervisorRecord, view: ClusterView, notes: Notes) -> None:
    """Its partitions may have been destroyed since, and its drains cancelled."""
    held = {each.descriptor.partition_id for each in _replicas(view)}
    record.recorded = {key: it for key, it in record.recorded.items() if key in held}
    record.next_partition_id += MARGIN
    record.format_level = max(record.format_level, view.links.format_level)
    for node_id in sorted(record.draining & view.nodes.keys() - record.replaced):
        if view.nodes[node_id].replicas:
            record.draining.discard(node_id)
            notes.add(SYSTEM_NAME, f"the drain of node {node_id} is cancelled")


def _store_beforehand(
    store: ItemStore,
    catalog: Catalog,
    tables: list[Table],
    deleted: list[Table],
    *,
    notes: Notes,
    events: list[DeletionEvent],
) -> tuple[list[Table], list[Table]]:
    """Store some changed tables if one write cannot hold all, and return the other changed ones.

    Those stored have only other settings, so a crash changes no other correction. The notes and
    events go first, because a corrected table no longer shows what was wrong with it.
    """
    befores = {each.identifier: each for each in catalog.tables.values()}, catalog.deleted
    alike: list[Table] = []
    changed: tuple[list[Table], list[Table]] = [], []
    for before, corrected, into in zip(befores, (tables, deleted), changed, strict=True):
        into += [each for each in corrected if each.revision > catalog.revision]
        alike += [each for each in into if _is_alike(each, before.get(each.identifier))]
    # A fill's table goes last, or the protection that its job gives it would pass for its own.
    if early := sorted(alike, key=lambda each: each.fill is None)[TABLES_IN_A_WRITE:]:
        store.write([_stored(read(store), events, notes=notes)], sync=True)
    for each in early:
        one = ([], [each]) if each.identifier in catalog.deleted else ([each], [])
        store.write(Catalog.begun(*one, catalog.next_identifier), sync=True)
    stored = {each.identifier for each in early}
    named, unnamed = ([it for it in some if it.identifier not in stored] for some in changed)
    return named, unnamed


def _is_alike(table: Table, before: Table | None) -> bool:
    if before is None or before.name != table.name:
        return False
    return _table_ids([table]) == _table_ids([before])


def _content(store: ItemStore) -> dict[str, Any]:
    stored = store.get_from("meta", RECOVERIES_KEY)
    return {} if stored is None else decode(stored)


def _unlogged(store: ItemStore) -> list[DeletionEvent]:
    return [DeletionEvent(*each) for each in _content(store).get("events", ())]


def _replicas(view: ClusterView) -> list[ReportedReplica]:
    return [each for node in view.nodes.values() for each in node.replicas.values()]


def _held_ranges(view: ClusterView) -> dict[int, list[HashRange]]:
    """Return the ranges of the whole replicas, by the identifier of their table or index."""
    ranges = defaultdict(list)
    for each in _replicas(view):
        if not each.rebuilding:
            ranges[each.descriptor.table_identifier].append(each.descriptor.range)
    return ranges


def _last_epoch(entries: Sequence[Entry]) -> int:
    return entries[-1].recovery.epoch if entries else 0


def _table_ids(tables: Iterable[Table]) -> dict[int, str]:
    return {
        identifier: table.first_table_id
        for table in tables
        for identifier in (table.identifier, *(index.identifier for index in table.indexes))
    }


def _stored(
    entries: list[Entry], events: Sequence[DeletionEvent] = (), **more: object
) -> Operation:
    content = [
        (
            it.recovery.to_json() | {"unconfirmed": it.unconfirmed, "protected": it.protected},
            it.notes,
            it.is_reconciled,
        )
        for it in entries[-RECOVERIES_KEPT:]
    ]
    return "meta", RECOVERIES_KEY, encode(entries=content, events=[*map(list, events)], **more)
