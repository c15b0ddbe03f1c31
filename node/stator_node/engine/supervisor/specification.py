"""Turns the catalog into the planner's specification, where a global index counts as a table."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import replace

from stator_core.engine.partitions.descriptor import PartitionDescriptor
from stator_core.engine.placement.types import TableSpecification
from stator_core.engine.system_partition.records import SYSTEM_IDENTIFIER, SYSTEM_NAME, TOKENS_START
from stator_core.model.evidence.purges import no_period
from stator_core.model.tables.status import DELETED_MARK
from stator_core.model.tables.table import Table
from stator_node.engine.cluster_client.view import ClusterView
from stator_node.engine.supervisor.deleted_tables import is_led
from stator_node.engine.supervisor.record import SupervisorRecord
from stator_node.engine.tables.catalog import Catalog

SYSTEM = TableSpecification(SYSTEM_NAME, SYSTEM_IDENTIFIER, tokens_start=TOKENS_START)
_Wanted = tuple[str, int, str, int]  # name, identifier, status and first partitions


def specified_tables(
    catalog: Catalog,
    view: ClusterView,
    record: SupervisorRecord,
    for_units: Mapping[int, int],
) -> tuple[TableSpecification, ...]:
    """Return the tables that the planner should provide.

    `for_units` has, by identifier, the number of partitions that `warming.py` asks for.
    """
    with_shards = {
        each.descriptor.table_identifier
        for node in view.nodes.values()
        for each in node.replicas.values()
        if each.shards
        or (each.table.triggers and each.descriptor.table_identifier == each.table.identifier)
    }
    recorded: dict[int, list[PartitionDescriptor]] = {}
    for descriptor in record.recorded.values():
        recorded.setdefault(descriptor.table_identifier, []).append(descriptor)
    with_items = *catalog.tables.values(), *catalog.kept()
    of_vectors = {it.identifier for each in with_items for it in each.vector_indexes}
    cut_at_keys = {
        index.identifier for table in with_items for index in table.global_secondary_indexes
    }
    tables = [replace(SYSTEM, recorded=tuple(recorded.get(SYSTEM_IDENTIFIER, ())))]
    every = *catalog.tables.values(), *catalog.deleted.values()
    named = [it for each in every if each.deletion is None for it in _of_named(each)]
    deleted = {it[1]: it for each in every if each.deletion for it in _of_deleted(each, view)}
    for name, identifier, status, partitions in (*named, *deleted.values()):
        assert status in ("CREATING", "ACTIVE", "DELETING")
        wanted = TableSpecification(
            name=name,
            identifier=identifier,
            status=status,  # type: ignore[arg-type]  # asserted just before
            recorded=tuple(recorded.get(identifier, ())),
            has_shards=identifier in with_shards,
            partitions_on_creation=partitions,
            is_in_memory=identifier in of_vectors,
            partitions_for_units=for_units.get(identifier, 1),
            may_cut_at_keys=identifier in cut_at_keys,
            is_deleted=identifier in deleted,
        )
        tables.append(wanted)
    return tuple(tables)


def _of_named(table: Table) -> Iterator[_Wanted]:
    # An undeleted table has its partitions, and must never get empty ones.
    is_new = table.status == "CREATING" and not table.undeletions
    status = "CREATING" if is_new else "ACTIVE"
    partitions = table.partitions_on_creation
    yield table.name, table.identifier, status, partitions
    for index in table.global_indexes:
        name = f"{table.name}/{index.name}"  # No table can have this name.
        of_index = index.status if index.status in ("CREATING", "DELETING") else status
        yield name, index.identifier, of_index, partitions


def _of_deleted(table: Table, view: ClusterView) -> Iterator[_Wanted]:
    """What was being created still gets its partitions, so that the table can be undeleted."""

    def status(identifier: int, is_new: bool) -> str:
        return "CREATING" if is_new and not is_led(view, identifier) else "ACTIVE"

    name, is_new = table.name + DELETED_MARK, _is_being_created(table)
    yield name, table.identifier, status(table.identifier, is_new), 1
    for index in table.global_indexes:
        if index.status != "DELETING":
            of_index = status(index.identifier, is_new or index.backfilling is False)
            yield f"{table.name}/{index.name}", index.identifier, of_index, 1


def _is_being_created(deleted: Table) -> bool:
    deletion = deleted.deletion
    if deletion is None or not deletion.is_unfinished or deleted.undeletions:
        return False
    return deleted.is_kept and not no_period(deleted)


def made_before(catalog: Catalog) -> set[int]:
    """Return the identifiers of tables and global indexes that are past CREATING.

    The planner reports readiness only for what is CREATING, so these must count as ready at once.
    """
    made = set()
    for table in (*catalog.tables.values(), *catalog.kept()):
        if (table.status != "CREATING" or table.undeletions) and not _is_being_created(table):
            made.add(table.identifier)
            made.update(i.identifier for i in table.global_indexes if i.status != "CREATING")
    return made
