"""Parses a Table object, and its supervisor's entry for it, into the planner's types.

In: objects as the API server gives them, which their schema has checked, and the supervisor's
answer to GET /v1/tables/NAME. Out: `TableObject`, `SupervisorEntry`. Read by `plan.py`,
`status.py` and `change_plan.py`.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Final

from stator_core.features.operator_api.specs.holder import Holder
from stator_core.features.operator_api.specs.table_objects import desired_body, used_definitions
from stator_core.model.tables.owner import POOL
from stator_core.records import from_json
from stator_core.times import epoch_seconds
from stator_operator import naming
from stator_operator.kubernetes.applied import digest
from stator_operator.kubernetes.kinds import Object, PoolName
from stator_operator.resources.custom_resource import GROUP
from stator_operator.tables.last_seen import LAST_SEEN_ANNOTATION, LastSeen, last_seen

# Only where deletion has something to do: it deletes the items, or hands the table to a team.
FINALIZER: Final = f"{GROUP}/table"
# A person's answers to a condition. Their values fit only once, so they may stay in a manifest.
ACCEPT_LOSS_ANNOTATION: Final = f"{GROUP}/accept-loss"
START_EMPTY_ANNOTATION: Final = f"{GROUP}/start-empty"
OWN_LABELS: Final = {naming.NAME_LABEL: "stator", **naming.MANAGED_BY_US}
# Marks the object that stands in for the manifest of an undeleted table, or of a restored pool's.
PLACEHOLDER_ANNOTATIONS: Final = {f"{GROUP}/placeholder": "true"}


@dataclass(frozen=True, slots=True)
class TableObject:
    """A Table. `storage`: the spec of a pool of its own, named after the table's first object.

    `table_id`: DynamoDB's TableId of the table that was seen to be this object's.
    """

    name: str
    namespace: str
    uid: str
    generation: int
    created: str  # RFC 3339
    table_name: str
    pool: str  # NAME, or NAMESPACE/NAME if it is in another namespace
    storage: Object | None
    deletes_items: bool
    is_ending: bool
    finalizers: tuple[str, ...]
    body: Object  # what a supervisor is asked for
    table_id: str | None = None
    deleted_at: int = 0  # epoch seconds, if it is ending
    deletes_backups: bool = False
    is_placeholder: bool = False  # and nobody has changed it, or applied a manifest over it
    has_manifest: bool = True  # False if the operator created it, and nobody has applied one
    must_exist: bool = False
    seen: LastSeen = field(default_factory=LastSeen)
    accepted_loss: str | None = None
    starts_empty: str | None = None

    @property
    def digest(self) -> str:
        return digest({"table": self.body, "deletes": self.deletes}).hex()

    @property
    def deletes(self) -> int:
        """Both deletion policies, as `Holder` records them."""
        return 1 + self.deletes_backups if self.deletes_items else 0

    @property
    def is_protected(self) -> bool:
        return bool(self.body.get("DeletionProtectionEnabled"))

    @property
    def expects_table(self) -> bool:
        """Whether it would wait for a missing table, rather than create one."""
        return self.must_exist or bool(self.seen.table_id or self.table_id)

    def is_known_to_supervisor(self, entry: SupervisorEntry) -> bool:
        """Return whether the table that a supervisor speaks of is this object's.

        A supervisor whose record was lost knows the table, but no object.
        """
        if entry.object_uid is not None or entry.description is None:
            return entry.object_uid == self.uid
        return self.table_id is not None and entry.description["TableId"] == self.table_id

    @property
    def pool_name(self) -> PoolName:
        return naming.referenced_pool(self.pool, self.namespace)

    @property
    def is_of_team(self) -> bool:
        return self.pool_name[0] != self.namespace

    @property
    def has_finalizer(self) -> bool:
        return FINALIZER in self.finalizers

    @property
    def other_finalizers(self) -> tuple[str, ...]:
        return tuple(each for each in self.finalizers if each != FINALIZER)


@dataclass(frozen=True, slots=True)
class SupervisorEntry:
    """What a supervisor says of a table name.

    `description` is DynamoDB's, or None if there is no such table. `object_uid` and `generation`
    tell whose spec it knows and which, and are None and 0 if it knows none. `refused` has
    DynamoDB's error and text. `scaling` has a reason and a message, for a table with auto scaling.
    """

    description: Object | None
    object_uid: str | None
    generation: int
    is_settled: bool
    waiting: str | None
    refused: tuple[str, str] | None
    partitions: Object
    scaling: tuple[str, str] | None = None
    is_over_quota: bool = False
    last_check: Object | None = None
    is_deleting: bool = False  # It was asked for and judged. The table may have stayed.
    why_kept: str | None = None  # if it has
    mirror: Object | None = None  # the body that the object is to have, if its table has changed
    holder: Holder = field(default_factory=Holder)
    owner: str | None = None  # `tables/owner.py`
    replaces: str | None = None  # the TableId of the table that this one stands in for

    @property
    def table_id(self) -> str:
        return str((self.description or {}).get("TableId", ""))

    @property
    def table_status(self) -> str | None:
        return (self.description or {}).get("TableStatus")

    @property
    def is_held(self) -> bool:
        return self.object_uid is not None or bool(self.holder.name)

    @property
    def may_be_of_team(self) -> bool:
        """Whether a team owns the table, or an object holds one that has no owner yet."""
        return self.is_held if self.owner is None else self.owner != POOL


def table_object(found: Object) -> TableObject:
    """Parse a Table object."""
    metadata, spec = found["metadata"], found["spec"]
    annotations, seen = metadata.get("annotations", {}), last_seen(found)
    deleted = metadata.get("deletionTimestamp")
    pool = spec.get("pool", seen.pool or metadata["name"])
    return TableObject(
        name=metadata["name"],
        namespace=metadata["namespace"],
        uid=metadata["uid"],
        generation=metadata["generation"],
        created=metadata.get("creationTimestamp", ""),
        table_name=spec["tableName"],
        pool=pool.removeprefix(f"{metadata['namespace']}/"),
        storage=spec.get("storage"),
        deletes_items=spec.get("deletionPolicy") == "Delete",
        is_ending="deletionTimestamp" in metadata,
        finalizers=tuple(metadata.get("finalizers", ())),
        body=desired_body({**spec, "attributeDefinitions": used_definitions(spec)}),
        deleted_at=int(epoch_seconds(deleted)) if deleted else 0,
        table_id=found.get("status", {}).get("tableId"),
        deletes_backups=spec.get("backupsDeletionPolicy") == "Delete",
        is_placeholder=_is_placeholder(metadata),
        has_manifest=_has_manifest(metadata),
        must_exist=spec.get("adoptionPolicy") == "Adopt",
        seen=seen,
        accepted_loss=annotations.get(ACCEPT_LOSS_ANNOTATION),
        starts_empty=annotations.get(START_EMPTY_ANNOTATION),
    )


def _has_manifest(metadata: Object) -> bool:
    """Return whether somebody has applied a manifest to the object.

    kubectl, Helm, Argo CD and Flux each add an annotation or a label to what they apply.
    """
    are_ours = all(each.startswith(f"{GROUP}/") for each in metadata.get("annotations", ()))
    return not are_ours or metadata.get("labels") != OWN_LABELS


def _is_placeholder(metadata: Object) -> bool:
    annotations = dict(metadata.get("annotations", {}))
    annotations.pop(LAST_SEEN_ANNOTATION, None)
    marks = metadata["generation"], annotations, metadata.get("labels")
    return marks == (1, PLACEHOLDER_ANNOTATIONS, OWN_LABELS)


def supervisor_entry(members: Object) -> SupervisorEntry:
    """Parse the supervisor's answer about a table."""
    known, refused = members["object"] or {}, members["refused"]
    scaling = members.get("scaling")
    return SupervisorEntry(
        description=members["description"],
        object_uid=known.get("uid"),
        generation=known.get("generation", 0),
        is_settled=members["settled"],
        waiting=members["waiting"],
        refused=None if refused is None else (refused["error"], refused["message"]),
        partitions=members["partitions"],
        is_over_quota="over_quota" in members,
        scaling=None if scaling is None else (scaling["reason"], scaling["message"]),
        last_check=members.get("check"),
        is_deleting=known.get("deleting", False),
        why_kept=members.get("why_kept"),
        mirror=members.get("mirror"),
        holder=from_json(Holder, members["holder"]),
        owner=members.get("owner"),
        replaces=members.get("replaces"),
    )


def desired_state(table: TableObject) -> Object:
    """Return what a supervisor is told of an object."""
    return {"uid": table.uid, "generation": table.generation, "table": table.body}


def owning_table(pool: Object) -> str | None:
    """Return the uid of the Table that owns a pool, or None if tables share the pool."""
    for owner in pool["metadata"].get("ownerReferences", ()):
        if owner["kind"] == "Table" and owner.get("controller"):
            uid: str = owner["uid"]
            return uid
    return None


def creation_order(table: TableObject) -> tuple[str, str]:
    return table.created, table.uid
