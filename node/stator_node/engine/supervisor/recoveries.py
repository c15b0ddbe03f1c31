"""The supervisor's part of a quorum recovery: it corrects the control store before it leads.

    recoveries   in the control store, with a checksum: JSON of `entries`, each an `Entry`

A recovery ends by deposing the supervisor, so its successor always passes through `take_over`.
Invariant: nobody leads on a recovered system partition before its catalog is corrected, since that
could give an identifier out twice or undo a table's policy.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable, Iterable, Sequence
from typing import Any, Final, NamedTuple

from stator_core.engine.quorum_recovery import answers
from stator_core.engine.quorum_recovery.catalog import Corrections, corrections
from stator_core.engine.quorum_recovery.record import (
    MARGIN,
    RECOVERIES_KEPT,
    RECOVERIES_KEY,
    Recovery,
    decode,
    encode,
)
from stator_core.engine.system_partition.records import SYSTEM_IDENTIFIER
from stator_core.model.tables.table import Table
from stator_node.engine.cluster_client.view import EXCLUDED, ClusterView
from stator_node.engine.quorum_recovery.coordinator import stored_recoveries
from stator_node.engine.supervisor import record as supervisor_record
from stator_node.engine.supervisor.old_record import NotYet
from stator_node.engine.supervisor.record import SupervisorRecord
from stator_node.engine.tables.catalog import Catalog
from stator_node.interfaces import ItemStore, Operation

logger = logging.getLogger(__name__)

SHOWN_SECONDS: Final = 35 * 86_400  # as long as the archive can have what was lost
UNFINISHED: Final = "a quorum recovery is not finished; if it has stopped, run `recover` again"
UNFILLED: Final = "it was being created or filled, so check that it has all its items"


class Entry(NamedTuple):
    """`notes` is by table name. `is_followed_up`: the features have been notified of its tables."""

    recovery: Recovery
    notes: dict[str, str]
    is_followed_up: bool = False


def read(store: ItemStore) -> list[Entry]:
    """Raises log_format.LogDamaged, ValueError."""
    if (stored := store.get_from("meta", RECOVERIES_KEY)) is None:
        return []
    entries = decode(stored)["entries"]
    return [Entry(Recovery.from_json(recovery), *rest) for recovery, *rest in entries]


def excluded_nodes(store: ItemStore) -> dict[str, str]:
    """Return the pod of each node that the recorded recoveries have excluded."""
    return {it.node_id: it.pod for each in read(store) for it in each.recovery.lost_nodes}


def status(store: ItemStore, epoch: int, now: float) -> list[dict[str, Any]]:
    return [
        answers.of_recovery(each.recovery, epoch) | {"Notes": each.notes}
        for each in read(store)
        if now - each.recovery.confirmed_at < SHOWN_SECONDS
    ]


async def unfinished(view: ClusterView) -> list[str]:
    """Return a sentence for the status, if a recovery has begun and not ended."""
    recoveries = (await stored_recoveries(view))[0] if view.links.hello.excluded else ()
    return [UNFINISHED] if any(each.epoch > view.epoch for each in recoveries) else []


async def finished(view: ClusterView, epoch: int) -> list[Recovery]:
    """Return the recoveries before the epoch that is about to be claimed. Raises NotYet."""
    if not view.links.hello.excluded:
        return []
    recoveries, answered = await stored_recoveries(view)
    for leader in view.leaders_of(SYSTEM_IDENTIFIER):
        if EXCLUDED in view.nodes[leader.node_id].report and leader.node_id not in answered:
            raise NotYet(f"node {leader.node_id} has not said whether a recovery is under way")
    if any(each.epoch >= epoch and each.includes_system for each in recoveries):
        raise NotYet(UNFINISHED)
    return [each for each in recoveries if each.epoch < epoch]


def take_over(store: ItemStore, view: ClusterView, recoveries: Sequence[Recovery]) -> None:
    """Record the recoveries that are new, in one write with all that follows from them."""
    entries = read(store)
    new = [it for it in recoveries if not entries or it.epoch > entries[-1].recovery.epoch]
    if not new:
        return
    catalog, record = Catalog(store), supervisor_record.read(store) or SupervisorRecord()
    lost = set(view.links.hello.excluded)
    record.replaced |= lost
    # The planner then creates the missing partitions of new tables on other nodes.
    record.recorded = {key: it for key, it in record.recorded.items() if not it.node_ids & lost}
    replicas = [each for node in view.nodes.values() for each in node.replicas.values()]
    used = (each.descriptor.partition_id + 1 for each in replicas)
    record.next_partition_id = max([record.next_partition_id, *used])
    found, operations = Corrections(), []
    if any(each.includes_system for each in new):
        described = {id(each.table): each.table for each in replicas}.values()
        found = corrections(catalog.tables.values(), catalog.next_identifier, described)
        record.deleted |= _dropped(catalog, found)
        record.next_partition_id += MARGIN
        record.format_level = max(record.format_level, view.links.format_level)
        greatest = max([catalog.next_identifier, *_table_ids(described)])
        operations = Catalog.begun(found.tables.values(), (), greatest + MARGIN)
    tables = catalog.tables | found.tables
    notes = found.notes | {name: UNFILLED for name, it in tables.items() if it.status == "CREATING"}
    for name, note in notes.items():
        logger.warning("after the quorum recovery, table %s needs attention: %s", name, note)
    entries += [Entry(each, notes) for each in new]
    store.write([*operations, record.operation(), _stored(entries)], sync=True)


async def follow_up(
    store: ItemStore, items_lost: Callable[[str], None], check_indexes: Callable[[str], None]
) -> None:
    """Call both with the names of the tables concerned, at least once. Raises StorageFailed."""
    entries = read(store)
    due = [each for each in entries if not each.is_followed_up]
    losses = [loss for each in due for loss in each.recovery.losses]
    noted = {name for each in due for name in each.notes}
    for name in sorted(noted | {each.name for each in losses if each.name == each.table_name}):
        items_lost(name)
        await asyncio.sleep(0)
    for name in sorted(noted | {each.table_name for each in losses}):
        check_indexes(name)
        await asyncio.sleep(0)
    if due:
        store.write([_stored([it._replace(is_followed_up=True) for it in entries])], sync=True)


def _dropped(catalog: Catalog, found: Corrections) -> dict[int, str]:
    """Return the tables and indexes whose names newer ones have taken, so that they are deleted."""
    kept = _table_ids((catalog.tables | found.tables).values())
    before = _table_ids((*catalog.tables.values(), *found.deleted))
    return {key: table_id for key, table_id in before.items() if key not in kept}


def _table_ids(tables: Iterable[Table]) -> dict[int, str]:
    return {
        identifier: table.table_id
        for table in tables
        for identifier in (table.identifier, *(index.identifier for index in table.indexes))
    }


def _stored(entries: list[Entry]) -> Operation:
    content = [(each.recovery.to_json(), *each[1:]) for each in entries[-RECOVERIES_KEPT:]]
    return "meta", RECOVERIES_KEY, encode(entries=content)
