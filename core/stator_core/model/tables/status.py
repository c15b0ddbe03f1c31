"""The lifecycle of tables and indexes: which state follows which, and what each state allows.

In: a table descriptor and what happened, or what somebody wants to do with the table. Out: the next
descriptor, or the exact refusal. `requests/tables/update_table.py`, `delete_table.py`, `tags.py`
and `time_to_live.py` ask before they change anything; the shell calls the steps (`table_active`,
`index_backfilling`, `index_active`, `index_removed`) as its work gets done. Nothing here waits.

Invariants: a table is UPDATING exactly while it has a `holding_change`, an index is being allocated
or an index is being deleted; `backfilling` is set exactly on an index that UpdateTable creates.
"""

from __future__ import annotations

from dataclasses import replace
from typing import Literal

from stator_core.errors import (
    DynamoDBError,
    ResourceInUseException,
    ResourceNotFoundException,
    ValidationException,
)
from stator_core.model.tables.table import ChangeUnderWay, Index, Table

Event = Literal["settled", "change begun", "deletion begun"]
Change = Literal["THROUGHPUT", "ON_DEMAND_THROUGHPUT", "STREAM", "TABLE_CLASS", "INDEX"]

TABLE_TRANSITIONS: dict[tuple[str, Event], str] = {
    ("CREATING", "settled"): "ACTIVE",
    ("UPDATING", "settled"): "ACTIVE",
    ("ACTIVE", "settled"): "ACTIVE",
    ("ACTIVE", "change begun"): "UPDATING",
    ("UPDATING", "change begun"): "UPDATING",
    ("ACTIVE", "deletion begun"): "DELETING",
    ("CREATING", "deletion begun"): "DELETING",  # only without its key, as is the next
    ("UPDATING", "deletion begun"): "DELETING",
}
INDEX_TRANSITIONS: dict[tuple[str, Event], str] = {
    ("CREATING", "settled"): "ACTIVE",
    ("UPDATING", "settled"): "ACTIVE",
    ("ACTIVE", "settled"): "ACTIVE",
    ("ACTIVE", "change begun"): "UPDATING",
    ("ACTIVE", "deletion begun"): "DELETING",
    ("CREATING", "deletion begun"): "DELETING",
}

DELETED = "DELETED"
# Behind the name of such a table, which may be another's by now, wherever it is shown to people.
DELETED_MARK = " (deleted)"
IN_USE = "Attempt to change a resource which is still in use"
_STREAM_TAIL = " Table: {table} Stream: {stream} Operation: {operation}"
_CLASS_TAIL = " Table: {table} TableClassUpdateInProgress: {table_class}"
_IOPS_UNDER_WAY = "Table IOPS are currently being updated. Table: {table}"
_IN_IOPS = " while table IOPS are being updated. Table: {table}"
_NO_STREAM_IN_IOPS = "Can't enable or disable stream" + _IN_IOPS
_NO_INDEX_IN_IOPS = "Can't create or delete indexes" + _IN_IOPS
_NO_ON_DEMAND = "OnDemandThroughput cannot be updated while "

# (what is under way, what is asked): the refusal, as DynamoDB answers (captured 2026-10; texts that
# are made after a captured one are marked UNCONFIRMED). A pair that is missing is allowed.
BLOCKED: dict[tuple[str, Change], str] = {
    ("THROUGHPUT", "THROUGHPUT"): _IOPS_UNDER_WAY,
    ("THROUGHPUT", "STREAM"): _NO_STREAM_IN_IOPS,
    ("THROUGHPUT", "INDEX"): _NO_INDEX_IN_IOPS,
    ("BILLING_MODE", "THROUGHPUT"): _IOPS_UNDER_WAY,
    ("BILLING_MODE", "STREAM"): _NO_STREAM_IN_IOPS,
    ("BILLING_MODE", "INDEX"): _NO_INDEX_IN_IOPS,
    ("BILLING_MODE", "ON_DEMAND_THROUGHPUT"): _NO_ON_DEMAND + "BillingMode update is in progress",
    ("STREAM", "THROUGHPUT"): (
        "Can't change table IOPS when stream status is being updated." + _STREAM_TAIL
    ),
    ("STREAM", "STREAM"): "A stream status change is currently in progress." + _STREAM_TAIL,
    ("STREAM", "INDEX"): (
        "Can't create or delete an index when stream status is being updated." + _STREAM_TAIL
    ),
    ("STREAM", "TABLE_CLASS"): (  # UNCONFIRMED
        "Can't update table class when stream status is being updated." + _STREAM_TAIL
    ),
    ("STREAM", "ON_DEMAND_THROUGHPUT"): (  # UNCONFIRMED
        _NO_ON_DEMAND + "stream status update is in progress"
    ),
    ("TABLE_CLASS", "TABLE_CLASS"): (
        "Can't update table class when a table class update is in progress." + _CLASS_TAIL
    ),
    ("TABLE_CLASS", "STREAM"): (  # UNCONFIRMED
        "Can't change stream status when a table class update is in progress." + _CLASS_TAIL
    ),
    ("TABLE_CLASS", "INDEX"): (
        "Can't create or delete an index when a table class update is in progress." + _CLASS_TAIL
    ),
    ("TABLE_CLASS", "ON_DEMAND_THROUGHPUT"): _NO_ON_DEMAND + "TableClass update is in progress",
    ("INDEX_CREATION", "THROUGHPUT"): (
        "Can't change table IOPS when an index is being created. Table: {table} Indexes: {indexes}"
    ),
    ("INDEX_CREATION", "STREAM"): (
        "Can't change stream status when an index is being created. "
        "Table: {table} Indexes: {indexes}"
    ),
    ("INDEX_CREATION", "ON_DEMAND_THROUGHPUT"): (
        _NO_ON_DEMAND + "index creation is in progress for indexes: {indexes}"
    ),
    ("INDEX_DELETION", "THROUGHPUT"): (
        "Can't change table IOPS when an index is being deleted. Table: {table} Indexes: {indexes}"
    ),
    ("INDEX_DELETION", "ON_DEMAND_THROUGHPUT"): (
        _NO_ON_DEMAND + "index deletion is in progress for indexes: {indexes}"
    ),
}


# The steps of the shell.
SCRATCH = "stator-rehearsal-"  # and its own TableId: a name that no client can choose


def is_of_rehearsal(table: Table) -> bool:
    return table.name == SCRATCH + table.table_id


def table_active(table: Table) -> Table:
    """Return a table that CREATING or UPDATING has made ready, with the indexes that came along.

    An index that UpdateTable creates keeps its state (it has `backfilling`), and while it is being
    allocated, or one is being deleted, the table stays UPDATING.
    """
    assert table.status != "DELETING"
    indexes = tuple(
        index if index.backfilling is not None or index.status == "DELETING" else _settled(index)
        for index in table.global_indexes
    )
    local = tuple(_settled(index) for index in table.local_indexes)
    return _rested(
        table.changed(change_under_way=None, fill=None, global_indexes=indexes, local_indexes=local)
    )


def index_backfilling(table: Table, name: str) -> Table:
    """Return the table once its new index `name` has partitions, and shows Backfilling."""
    index = global_index_of(table, name)
    assert index.status == "CREATING"
    assert index.backfilling is not None
    return _rested(with_index(table, replace(index, backfilling=True)))


def index_filled(table: Table, name: str) -> Table:
    """Return the table once all items are in its new index `name`, which may then be read."""
    return with_index(table, replace(global_index_of(table, name), is_filled=True))


def index_active(table: Table, name: str) -> Table:
    """Return the table with its new index `name` complete, and without Backfilling."""
    index = global_index_of(table, name)
    assert index.status == "CREATING"
    assert index.backfilling is not None
    return _rested(with_index(table, replace(_settled(index), backfilling=None, is_filled=False)))


def index_removed(table: Table, name: str) -> Table:
    """Return a living table once its index `name` is gone."""
    return _rested(without_index(table, name))


def without_index(table: Table, name: str) -> Table:
    """Return the table without the index `name`, or the attribute definitions only it used."""
    assert global_index_of(table, name).status == "DELETING"
    rest = tuple(index for index in table.global_indexes if index.name != name)
    used = set(table.key_names)
    for index in table.local_indexes + rest:
        used.update(each.name for each in index.defined_attributes)
    definitions = tuple(one for one in table.attribute_definitions if one.name in used)
    return table.changed(global_indexes=rest, attribute_definitions=definitions)


def table_deleting(table: Table) -> Table:
    """Return the table in the state DELETING. Call `check_deletable` first."""
    return table.changed(status=TABLE_TRANSITIONS[table.status, "deletion begun"])


def table_in(name: str) -> str:
    """Return the table in a partition's name. A kept index is not that of the name's next owner."""
    table, _, index = name.partition("/")
    return table + DELETED_MARK if index.endswith(DELETED_MARK) else table


def awaits_table_active(table: Table) -> bool:
    """Return whether `table_active` has something to finish."""
    return (
        table.status == "CREATING"
        or table.change_under_way is not None
        or any(
            index.status == "UPDATING" or (index.status == "CREATING" and index.backfilling is None)
            for index in table.global_indexes
        )
    )


def holding_change(table: Table) -> ChangeUnderWay | None:
    """Return the change that keeps a table UPDATING. A change of encryption leaves it ACTIVE."""
    return None if table.change_under_way == "ENCRYPTION" else table.change_under_way


def with_index(table: Table, changed: Index) -> Table:
    """Return the table with the global index of that name replaced."""
    indexes = tuple(
        changed if index.name == changed.name else index for index in table.global_indexes
    )
    return table.changed(global_indexes=indexes)


# What a state allows.


def not_found(table_name: str) -> ResourceNotFoundException:
    """Return the control plane's answer for a table that does not exist."""
    return ResourceNotFoundException(f"Requested resource not found: Table: {table_name} not found")


def bulk_operation_not_found(arn: str) -> ResourceNotFoundException:
    return ResourceNotFoundException(f"Requested resource not found: Bulk operation: {arn}")


def check_absent(existing: Table | None) -> None:
    """Refuse a CreateTable whose name is taken, in whatever state that table is."""
    if existing is None:
        return
    if existing.is_witness:
        raise _in_use(f"This Region is the witness of a global table: {existing.name}")
    if existing.shown_status == "CREATING":
        raise _in_use(f"Table is being created: {existing.name}")
    raise ResourceInUseException(f"Table already exists: {existing.name}")


def check_changeable(table: Table) -> None:
    """Refuse an UpdateTable or a tag operation while the table is CREATING or DELETING."""
    if table.shown_status == "CREATING":
        raise _in_use(f"Table is being created: {table.name}")
    if table.shown_status == "DELETING":
        raise _in_use(f"Table is being deleted: {table.name}")


def check_settable(table: Table) -> None:
    """Refuse a time to live or Kinesis destination in CREATING or DELETING, in their own words.

    DynamoDB takes a time to live for a moment after the deletion began, then no longer.
    """
    if table.status in ("CREATING", "DELETING"):
        being = "created" if table.status == "CREATING" else "deleted"
        raise _in_use(f"Table {table.name} is being {being}")


def check_replicas_rest(table: Table) -> None:
    """Refuse an UpdateTable while a replica is being made or removed."""
    if table.replication is not None:
        states = {each["ReplicaStatus"] for each in table.replication.shown.get("Replicas", ())}
        if table.replication.status or states & {"CREATING", "DELETING"}:
            raise replicas_in_use()


def replicas_in_use() -> DynamoDBError:
    return ResourceInUseException("The resource which you are attempting to change is in use.")


def check_change_allowed(table: Table, change: Change) -> None:
    """Refuse an UpdateTable that cannot start while another change is under way."""
    created = [index.name for index in table.global_indexes if _is_being_allocated(index)]
    deleted = [index.name for index in table.global_indexes if index.status == "DELETING"]
    under_way: list[tuple[str, list[str]]] = []
    if table.change_under_way is not None:
        under_way.append((table.change_under_way, []))
    if created:
        under_way.append(("INDEX_CREATION", created))
    if deleted:
        under_way.append(("INDEX_DELETION", deleted))
    for what, indexes in under_way:
        refusal = BLOCKED.get((what, change))
        if refusal is not None:
            raise _in_use(
                refusal.format(
                    table=table.name,
                    stream=table.latest_stream_label,
                    operation="DISABLE" if table.stream is None else "ENABLE",
                    table_class=table.table_class,
                    indexes=f"[{', '.join(indexes)}]",
                )
            )


def check_index_free(table: Table, index: Index, *, delete: bool) -> None:
    """Refuse to update or delete an index that is itself between two states."""
    tail = f"Table: {table.name} Index: {index.name}"
    if index.status == "DELETING":
        raise _in_use(f"Index is being deleted. {tail}")
    if index.status == "UPDATING":
        raise _in_use(f"Index is being updated. {tail}")
    if _is_being_allocated(index) and index.vector is not None:
        raise _in_use(
            "Index creation is in resource allocation phase. Retry deletion during backfilling "
            f"phase or when the index is active. {tail}"
        )
    if _is_being_allocated(index) and not delete:
        raise _in_use(f"Index is being created but is not backfilling yet. {tail}")


def check_unprotected(table: Table) -> None:
    if table.deletion_protection:
        raise ValidationException(
            "Resource cannot be deleted as it is currently protected against deletion. "
            "Disable deletion protection first."
        )


def check_deletable(table: Table, *, lacks_key: bool = False) -> None:
    """Check a DeleteTable: the state, the protection, then the indexes (order UNCONFIRMED).

    Without its key a table's change may never end, so none is waited for. A job fails by itself.
    """
    if lacks_key and not table.is_being_filled and table.shown_status != "DELETING":
        check_unprotected(table)
        return
    check_changeable(table)
    check_unprotected(table)
    if any(index.status != "ACTIVE" for index in table.global_indexes):
        raise _in_use("Cannot delete table while indexes are being created, updated, or deleted.")
    if table.change_under_way == "STREAM":
        raise _in_use("Cannot delete table while stream is being enabled/disabled.")
    if table.status == "UPDATING":
        raise _in_use(f"Table: {table.name} is in the process of being updated.")


def _in_use(detail: str) -> DynamoDBError:
    return ResourceInUseException(f"{IN_USE}: {detail}")


def _is_being_allocated(index: Index) -> bool:
    return index.status == "CREATING" and index.backfilling is False


def _settled(index: Index) -> Index:
    return replace(index, status=INDEX_TRANSITIONS[index.status, "settled"])


def _rested(table: Table) -> Table:
    """Return the table's own state, after a step: UPDATING only while something holds it there."""
    held = holding_change(table) is not None or any(
        _is_being_allocated(index) or index.status == "DELETING" for index in table.global_indexes
    )
    event: Event = "change begun" if held and table.status != "CREATING" else "settled"
    return table.changed(status=TABLE_TRANSITIONS[table.status, event])


def global_index_of(table: Table, name: str) -> Index:
    index = table.index(name)
    assert index is not None
    assert index.is_global
    return index
