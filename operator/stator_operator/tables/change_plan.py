"""Plans a client's change of a table: which object is created, patched or deleted for it. Pure.

In: a change request, as a supervisor tells of it (GET /v1/asks), the objects with that table name,
and whose the table is. Out: what to write, or the error that the client gets. Called by
`change_handler.py` twice: for the dry run before the request is carried out, and for the real write
after it. A change that is in the object already is no change, so either may be repeated.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TypedDict

from stator_core.features.operator_api.specs.table_objects import spec_of_body, table_object_names
from stator_core.model.tables.status import IN_USE
from stator_operator.kubernetes.kinds import Object, new_object
from stator_operator.tables.last_seen import LastSeen, noting
from stator_operator.tables.mirroring import mirror_patch
from stator_operator.tables.object import (
    OWN_LABELS,
    SupervisorEntry,
    creation_order,
    table_object,
)


class ChangeRequest(TypedDict):
    """A client's request. `before` is None if there is no table, `after` if it is to be deleted."""

    id: str
    operation: str
    name: str  # of the table
    before: Object | None
    after: Object | None
    is_carried_out: bool


@dataclass(frozen=True, slots=True)
class MakeObject:
    """Make one of these, the first whose name is free.

    `in_place_of` is the operator's own object of a table that has vanished, which goes first.
    """

    bodies: tuple[Object, ...]
    in_place_of: Object | None = None


@dataclass(frozen=True, slots=True)
class PatchObject:
    """Patch the object with the change."""

    found: Object
    patch: Object


@dataclass(frozen=True, slots=True)
class DeleteObject:
    """Delete the object, and with it the items."""

    found: Object


@dataclass(frozen=True, slots=True)
class ReleaseObject:
    """Let an object go whose table is gone, by this patch; then decide again."""

    found: Object
    patch: Object


@dataclass(frozen=True, slots=True)
class RefuseChange:
    """Answer the client with DynamoDB's error."""

    error: str
    message: str


# None: no object has to change.
Decision = MakeObject | PatchObject | DeleteObject | ReleaseObject | RefuseChange | None


def decide(
    ask: ChangeRequest, found: list[Object], entry: SupervisorEntry, namespace: str, pool: str
) -> Decision:
    """Decide what to do for a request. `found` are the objects with this table name."""
    before, after = ask["before"], ask["after"]
    # An object in another pool stands for another table, whose items would go with it.
    owner = _owner([body for body in found if table_object(body).pool == pool], entry)
    if after is None:
        return None if owner is None else DeleteObject(owner)
    made = MakeObject(table_bodies(after, namespace, pool, entry.table_id))
    if before is None:
        return _creation(ask, found, entry, pool, made)
    if owner is None:
        if found:
            message = f"{IN_USE}: A Table of another pool has this name: {ask['name']}"
            return RefuseChange("ResourceInUseException", message)
        return made  # A table without an object gets one when somebody changes it.
    if table_object(owner).is_ending:
        message = f"{IN_USE}: Table is being deleted: {ask['name']}"
        return RefuseChange("ResourceInUseException", message)
    patch = mirror_patch(owner, entry, before, after)
    return PatchObject(owner, patch) if patch else None


def table_bodies(table: Object, namespace: str, pool: str, table_id: str) -> tuple[Object, ...]:
    """Return the object for a table that has none, under each name that it may have.

    It notes the table's id, so it never creates a table itself.
    """
    spec, bodies = {**spec_of_body(table), "pool": pool}, []
    for name in dict.fromkeys(table_object_names(table["TableName"])):
        metadata = {"name": name, "namespace": namespace, "labels": dict(OWN_LABELS)}
        body = new_object("Table", metadata, spec=spec)
        body["metadata"] |= noting(body, LastSeen(table_id=table_id)).get("metadata", {})
        bodies.append(body)
    return tuple(bodies)


def _creation(
    ask: ChangeRequest, found: list[Object], entry: SupervisorEntry, pool: str, made: MakeObject
) -> Decision:
    for body in found:
        table = table_object(body)
        if table.pool != pool:
            continue
        if ask["is_carried_out"] and table.seen.table_id == entry.table_id:
            return None
        has_more_to_do = table.storage is not None or table.deletes_backups
        if table.is_ending and table.has_finalizer and not has_more_to_do:
            # The client has seen the table go before the object's reconcile has.
            return ReleaseObject(body, {"metadata": {"finalizers": list(table.other_finalizers)}})
        if table.expects_table and not table.is_ending:
            is_operators = body["metadata"].get("labels", {}).items() >= OWN_LABELS.items()
            if is_operators and len(found) == 1 and not (table.must_exist or has_more_to_do):
                return MakeObject(made.bodies, body)  # Clients manage this table.
            text = f"Table {table.name} waits for its missing table: see its condition Accepted"
            return RefuseChange("ResourceInUseException", text)
    if found:
        return RefuseChange("ResourceInUseException", f"Table already exists: {ask['name']}")
    return made


def _owner(found: list[Object], entry: SupervisorEntry) -> Object | None:
    """Return the object that holds the table or, if that is gone, the oldest that wants it.

    The holder may have been restored with a uid that the supervisor does not know yet.
    """

    def rank(body: Object) -> tuple[bool, bool, tuple[str, str]]:
        table = table_object(body)
        return table.name != entry.holder.name, table.uid != entry.object_uid, creation_order(table)

    return min(found, key=rank, default=None)
