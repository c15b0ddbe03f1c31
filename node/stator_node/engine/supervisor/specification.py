"""Turns the catalog into the planner's specification, where a global index counts as a table."""

from __future__ import annotations

from collections.abc import Container, Iterator, Mapping

from stator_core.engine.partitions.descriptor import KEY_CUTS_FORMAT_LEVEL, PartitionDescriptor
from stator_core.engine.placement.types import TableSpecification
from stator_core.engine.system_partition.records import SYSTEM_IDENTIFIER, SYSTEM_NAME
from stator_core.format_level import FIRST
from stator_core.model.tables.status import DELETED
from stator_core.model.tables.table import Index, Table
from stator_node.engine.cluster_client.view import ClusterView
from stator_node.engine.supervisor.record import SupervisorRecord
from stator_node.engine.tables.catalog import Catalog

SYSTEM = TableSpecification(SYSTEM_NAME, SYSTEM_IDENTIFIER, pinned=True)


def specified_tables(
    catalog: Catalog,
    view: ClusterView,
    record: SupervisorRecord,
    for_units: Mapping[int, int],
    *,
    is_replicated: bool = False,
    format_level: int = FIRST,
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
    of_vectors = {it.identifier for each in catalog.tables.values() for it in each.vector_indexes}
    cut_at_keys = {
        index.identifier
        for table in (catalog.tables.values() if format_level >= KEY_CUTS_FORMAT_LEVEL else ())
        for index in table.global_secondary_indexes
    }
    tables = [SYSTEM] if is_replicated else []
    for name, identifier, status, partitions in _wanted(catalog, record.leaving):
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
        )
        tables.append(wanted)
    return tuple(tables)


def _wanted(catalog: Catalog, leaving: Container[int]) -> Iterator[tuple[str, int, str, int]]:
    """Name, identifier, status and first partitions of tables and of global indexes."""
    for table in catalog.tables.values():
        is_whole = table.status == "DELETING" and (table.is_kept or table.identifier not in leaving)
        # An undeleted table has its partitions, and must never get empty ones.
        if is_whole or (table.status == "CREATING" and table.undeletions):
            table = table.changed(status="ACTIVE")
        # The partitions of a table that had a stream stay for its readers.
        stays = table.status == "DELETING" and table.latest_stream_label is not None
        partitions = table.partitions_on_creation
        yield table.name, table.identifier, "ACTIVE" if stays else table.status, partitions
        for index in table.global_indexes:
            name = f"{table.name}/{index.name}"  # No table can have this name.
            yield name, index.identifier, _status_of(table, index), partitions
    for table in catalog.deleted.values():
        status = "ACTIVE" if table.status == DELETED else table.status
        yield f"{table.name}/{table.identifier}", table.identifier, status, 1
        for index in table.global_indexes:
            name = f"{table.name}/{table.identifier}/{index.name}"
            yield name, index.identifier, _status_of(table, index), 1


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
