"""Turns the catalog into the planner's specification, where a global index counts as a table."""

from __future__ import annotations

from collections.abc import Container, Iterator, Mapping

from stator_core.engine.partitions.descriptor import PartitionDescriptor
from stator_core.engine.placement.types import TableSpecification
from stator_core.engine.system_partition.records import SYSTEM_IDENTIFIER, SYSTEM_NAME, TOKENS_START
from stator_core.model.tables.status import DELETED, DELETED_MARK
from stator_core.model.tables.table import Index, Table
from stator_node.engine.cluster_client.reports import identifiers_of
from stator_node.engine.cluster_client.view import ClusterView
from stator_node.engine.supervisor.deleted_tables import is_led, may_destroy_indexes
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

    A DELETING table stays whole until it is recorded as leaving. `for_units` has, by identifier,
    the number of partitions that `warming.py` asks for.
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
    tables = [SYSTEM]
    named = [it for each in catalog.tables.values() for it in _of_named(each, record.leaving)]
    deleted = {it[1]: it for each in catalog.deleted.values() for it in _of_deleted(each, view)}
    for name, identifier, status, partitions in (*named, *deleted.values()):
        assert status in ("CREATING", "ACTIVE", "UPDATING", "DELETING")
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


def lasting_identifiers(deleting: Table) -> set[int]:
    """Return those whose partitions outlast a deletion: for an undeletion, or for the stream."""
    if deleting.is_kept:
        return set(identifiers_of(deleting))
    return set() if deleting.latest_stream_label is None else {deleting.identifier}


def _of_named(table: Table, leaving: Container[int]) -> Iterator[_Wanted]:
    is_whole = table.status == "DELETING" and (table.is_kept or table.identifier not in leaving)
    # An undeleted table has its partitions, and must never get empty ones.
    if is_whole or (table.status == "CREATING" and table.undeletions):
        table = table.changed(status="ACTIVE")
    stays = table.status == "DELETING" and lasting_identifiers(table)
    partitions = table.partitions_on_creation
    yield table.name, table.identifier, "ACTIVE" if stays else table.status, partitions
    for index in table.global_indexes:
        name = f"{table.name}/{index.name}"  # No table can have this name.
        yield name, index.identifier, _status_of(table, index), partitions


def _of_deleted(table: Table, view: ClusterView) -> Iterator[_Wanted]:
    """A kept table's new index still gets its partitions, and its backfill goes on."""
    status = "ACTIVE" if table.status == DELETED else table.status
    yield table.name + DELETED_MARK, table.identifier, status, 1
    for index in table.global_indexes:
        if _status_of(table, index) == "DELETING":
            status = "DELETING" if may_destroy_indexes(table, view) else "ACTIVE"
        else:
            is_new = index.backfilling is False and not is_led(view, index.identifier)
            status = "CREATING" if is_new else "ACTIVE"
        yield f"{table.name}/{index.name}", index.identifier, status, 1


def _status_of(table: Table, index: Index) -> str:
    """Return the status that an index has as a table of the planner."""
    if "DELETING" in (table.status, index.status):
        return "DELETING"
    return "CREATING" if "CREATING" in (table.status, index.status) else "ACTIVE"


def made_before(catalog: Catalog) -> set[int]:
    """Return the identifiers of tables and global indexes that are past CREATING.

    The planner reports readiness only for what is CREATING, so these must count as ready at once.
    """
    made = set()
    for table in (*catalog.tables.values(), *catalog.kept()):
        if table.status != "CREATING" or table.undeletions:
            made.add(table.identifier)
            made.update(i.identifier for i in table.global_indexes if i.status != "CREATING")
    return made
