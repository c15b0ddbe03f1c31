"""Stores the specs of `Table` objects, and carries out their edits request by request.

In: what the operator says of each object (`requests.py`), and the tables that there are.
Out: table operations for `tables/lifecycle.py`, as a client would ask for them (the core's
`specs/edits.py` and `specs/table_steps.py`), and how far each table has come.

Invariants: a spec is in the control store before anything follows from it, so steps go on where the
operator, or this process, has gone meanwhile; a table has one object, and only who names the object
before it takes its place; while a client's own request for a table is under way
(`change_requests.py`), no step is taken for that table; an undeleted table begins without a spec;
a table that has vanished is created again only if the operator says so; a deletion never waits
here, and is judged once.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass, replace
from http import HTTPStatus
from typing import Protocol

from stator_core.errors import (
    DynamoDBError,
    LimitExceededException,
    ResourceInUseException,
    ServiceUnavailable,
    ValidationException,
)
from stator_core.features.access.authorization.evaluator import check_not_public
from stator_core.features.backups.requests import recovery
from stator_core.features.global_tables.membership.deletion import why_kept
from stator_core.features.operator_api.specs import desired_table, edits, losses, parts, table_steps
from stator_core.features.operator_api.specs.desired_table import DesiredTable
from stator_core.features.operator_api.specs.holder import Claim, Holder, Origin, TableSpec
from stator_core.features.operator_api.specs.reserved_units import reserved_units
from stator_core.features.operator_api.specs.table_steps import Step, Waiting
from stator_core.json_types import Members
from stator_core.model.replicas.agreement import Agreement
from stator_core.model.replicas.settings import Settings
from stator_core.model.tables.encryption import named_key
from stator_core.model.tables.former import former_tables
from stator_core.model.tables.table import Table
from stator_node.engine.storage.records import Records
from stator_node.engine.tables.catalog import Catalog
from stator_node.engine.tables.lifecycle import TableLifecycle
from stator_node.features.access.authorization.definitions import POLICY_MEMBERS
from stator_node.features.capacity.scaling.objects import ObjectScaling
from stator_node.features.operator_api.change_requests import ChangeRequests
from stator_node.features.operator_api.holders import Holders
from stator_node.features.operator_api.http_messages import Refused, malformed
from stator_node.interfaces import (
    ApiOperation,
    Caller,
    Clock,
    ItemStore,
    ObjectCaller,
    StorageFailed,
)
from stator_node.pending import Pending, as_pending

logger = logging.getLogger(__name__)


LOOK_SECONDS = 0.1
REFUSED_SECONDS = 5.0  # how long a step that was refused rests: its reason may go away
OBJECTS_APPLY = (
    "If it had a manifest, apply that again. A Table, Trigger or GlobalTable object of this table "
    "name switches on what its spec asks for."
)
NARROW_IT = (
    'In spec.resourcePolicy, name users or roles instead of the Principal "*", or give its Allow a '
    "Condition such as aws:PrincipalAccount"
)


@dataclass(frozen=True, slots=True)
class Progress:
    """How far a spec is reconciled. `refused`: DynamoDB's error and text for a refused step."""

    settled: bool
    waiting: str | None = None
    refused: tuple[str, str] | None = None


SETTLED = Progress(settled=True)
# These obstacles pass by themselves.
PASSING = ResourceInUseException, LimitExceededException, ServiceUnavailable


class Regions(Protocol):
    """What an object can ask of a replica's agreement. Both raise StorageFailed."""

    def share(self, name: str, names: Collection[str], final: Settings) -> None: ...

    def delete_replica(self, name: str, asked_at: float) -> None: ...


class TableSpecs:
    """All specs by the name of the table. One per supervisor."""

    def __init__(
        self,
        store: ItemStore,
        catalog: Catalog,
        tables: TableLifecycle,
        clock: Clock,
        caller: Caller,
        asks: ChangeRequests,
        backups: Mapping[str, ApiOperation] | None = None,
    ) -> None:
        """Load the stored specs.

        The steps are requested as `caller`. `backups` has the operations of `jobs/service.py`.
        """
        self._catalog = catalog
        self._tables = tables
        self._operations: dict[str, ApiOperation] = {**tables.operations(), **(backups or {})}
        self._unanswered: dict[str, tuple[Step, Pending[bytes]]] = {}
        self._clock = clock
        self._caller = ObjectCaller(caller.access_key, caller.account, caller.region)
        self._asks = asks
        self._scaling: ObjectScaling | None = None
        self._wanted: dict[str, TableSpec] = {}
        self._desired: dict[str, DesiredTable | None] = {}
        self._progress: dict[str, Progress] = {}
        self._look_at: dict[str, float] = {}  # monotonic: when each that is not settled is due
        self.regions: Regions | None = None
        asks.on_change = self._note_change
        self.on_new_owner: Callable[[Table], None] = lambda _: None
        self.holders = Holders(Records(store, "holder", tables.storage_failed), catalog, clock)
        for name, spec in self.holders.specs().items():
            self._remember(name, spec)

    def scale_by(self, scaling: ObjectScaling) -> None:
        """Give specs their auto scaling, and have them leave alone the units that it sets."""
        self._scaling = scaling
        scaling.on_released(self._look_again)

    def before_undeletion(self, _kept: Table, table: Table) -> list[str]:
        """Forget the name's spec, which would delete the table again or change it unasked.

        A later refusal loses nothing by that: no table has the name, and the operator sends the
        spec of an existing object again. Raises ResourceInUseException, StorageFailed.
        """
        if self._asks.is_open(table.name):
            raise ResourceInUseException(
                f"A client's request for a table {table.name} waits for the operator. Try again "
                "in ten seconds, or undelete under another name."
            )
        if table.name in self._wanted:
            self._forget(table.name)
        return [OBJECTS_APPLY]

    async def run(self) -> None:
        """Take steps, forever."""
        while True:
            self.look()
            await asyncio.sleep(LOOK_SECONDS)

    def look(self) -> None:
        """Take the next step of every table that is due."""
        now = self._clock.monotonic()
        for name in [name for name, due in self._look_at.items() if due <= now]:
            try:
                self._advance(name)
            except StorageFailed as error:
                logger.error("table %s waits for the control store: %s", name, error)
                self._rest(name, Progress(settled=False, waiting=str(error)), REFUSED_SECONDS)

    # What the operator says.

    def put(self, name: str, wanted: TableSpec, replaces: str | None, claim: Claim) -> None:
        """Store an object's spec for a table, unless a later request has overtaken this one.

        `replaces` is the UID of the object before, which is gone. Raises Refused, StorageFailed.
        """
        assert wanted.body is not None
        desired = _parsed(wanted.body)
        if desired.name != name:
            raise malformed(f"the path says {name}, TableName says {desired.name}")
        present = self._catalog.visible(name)
        if name in self._wanted and self._wanted[name].deleting:
            if present is None:  # It was deleted a moment ago, and is made again at once.
                self._forget(name)
            elif present.shown_status == "DELETING":
                raise _is_going(name)
        self._check_object(name, wanted.uid, replaces)
        known, holder = self._wanted.get(name), self.holders.get(name)
        if present is not None and present.is_being_filled and not holder.name:
            self._check_not_restoring(present)
        is_new = known is None or known.uid != wanted.uid
        if known is not None and not is_new:
            if (claim.revision, wanted.generation) < (holder.revision, known.generation):
                return
        against = None if present is None else table_steps.contradiction(desired, present)
        if against is not None:
            raise Refused(HTTPStatus.CONFLICT, "Contradicts", f"table {name}: {against}")
        if present and former_tables(present) and is_new and claim.origin is not Origin.MIRRORED:
            _check_nothing_dropped(desired, present)
        edited, withheld = edits.judge(wanted.body, desired, claim, known, holder, present)
        if present is not None and (is_new or present.owner is None):
            self._take_over(present, claim)
        wanted = replace(wanted, edits=edited)
        is_spared = losses.DELETION in withheld
        holder = Holder(
            namespace=claim.namespace,
            name=claim.name,
            uid=wanted.uid,
            revision=claim.revision,
            digest=claim.digest,
            table_id=claim.table_id if present is None else present.table_id,
            withheld=withheld,
            global_table=holder.global_table,
            deletes=holder.deletes_with(claim.name) if is_spared else claim.deletes,
        )
        if self._scaling is not None and known is not None and is_new:
            self._scaling.disown(name, desired.scaling)
        self._write(name, wanted, holder)

    def delete(self, name: str, uid: str, asked_at: float, *, is_final: bool) -> None:
        """Delete a table for its object, which was deleted at `asked_at`, or keep it for good.

        `is_final` says that the deletion cannot be part of a rename, so the name is free for an
        empty table. Raises Refused if it cannot be judged now, and StorageFailed.
        """
        self._check_object(name, uid, None)
        known, table = self._wanted.get(name), self._catalog.visible(name)
        if table is None:
            if known is not None:
                self._forget(name)
            return
        if known is not None and known.deleting:
            return
        # A client's protection that no object has shown yet is not this object's to end.
        is_guarded = table.deletion_protection and not (known and _has_protected(known))
        if table.shown_status != "DELETING" and not (is_guarded or why_kept(table, asked_at)):
            try:
                self._delete_table(table, asked_at)
            except DynamoDBError as error:
                reason = "Postponed" if isinstance(error, PASSING) else "StepRefused"
                raise Refused(HTTPStatus.CONFLICT, reason, error.message or "") from None
        self._note_deletion(known or TableSpec(uid, 0, None), table, is_final=is_final)

    def retain(self, name: str, uid: str, *, releases: bool) -> None:
        """Keep the table of an object that is being deleted. Raises StorageFailed.

        The new revision outdates every copy of it. If it `releases` the table, that has no owner
        until another object takes it over.
        """
        known, present = self._wanted.get(name), self._catalog.visible(name)
        if not known or known.uid != uid or not present or present.shown_status == "DELETING":
            return
        if releases:
            self._set_owner(present, None)
        holder = self.holders.get(name)
        holder = replace(holder, uid=uid, revision=holder.revision + 1, digest="", deletes=0)
        holder = replace(holder, deleted_at=None, is_final=False)
        self.holders.save(name, replace(holder, namespace=None) if releases else holder)

    def object_of(self, name: str) -> TableSpec | None:
        """Return the spec for this table, if an object has sent one."""
        return self._wanted.get(name)

    def desired(self, name: str) -> DesiredTable | None:
        return self._desired.get(name)

    def names(self) -> list[str]:
        """Return the names of the tables that have a spec, including those not created yet."""
        return list(self._wanted)

    def progress(self, name: str) -> Progress:
        """Return how far a table's spec is reconciled."""
        return self._progress.get(name, SETTLED)

    def mirror(self, name: str) -> Members | None:
        """Return the spec as it is to be, if its table has changed without it."""
        spec, desired = self._wanted.get(name), self._desired.get(name)
        table, holder = self._catalog.visible(name), self.holders.get(name)
        if not (spec and spec.body and desired and table and table.table_id == holder.table_id):
            return None
        if table.shown_status in ("CREATING", "DELETING"):
            return None
        found = edits.to_mirror(self._unscaled(desired), table, spec.edits, holder.withheld)
        return edits.mirrored(spec.body, table, found) if found else None

    def scaling_of(self, name: str) -> tuple[str, str] | None:
        """Return a reason and a message about a table's auto scaling, if there are any."""
        desired = self._desired.get(name)
        return self._scaling.state(desired) if self._scaling and desired else None

    def owner_of(self, name: str) -> str | None:
        """Return the owner of a table, or the namespace of a spec that is yet to create it."""
        table = self._catalog.visible(name)
        return self.holders.waiting_for(name) if table is None else table.owner

    def usage(self, name: str) -> Members | None:
        """Return the units of a table and of its spec, or None if there is neither."""
        table, spec, present = self._catalog.visible(name), self._wanted.get(name), None
        if table is None and spec is None:
            return None
        if table is not None:
            present = reserved_units(desired_table.body_of(table))
            # A scaling target outlives its Table, and a spec that could not replace it.
            for key, most in self._scaling.maxima(name).items() if self._scaling else ():
                units = present[key.direction]
                units[key.index] = max(most, units.get(key.index, 0))
        wanted = None if spec is None or spec.deleting else self.mirror(name) or spec.body
        return {
            "uid": spec and spec.uid,
            "wanted": wanted and reserved_units(wanted),
            "present": present,
            "kms_key": table and named_key(table),
            **({"is_filling": True} if table and table.fill and not table.replication else {}),
        }

    def update_continuous_backups(self, body: Members, caller: Caller) -> bytes | Pending[bytes]:
        """Answer a client's UpdateContinuousBackups, unless the table's object says otherwise."""
        name, days = recovery.parse_update(body)
        desired = self._desired.get(name)
        if desired is not None and desired.recovery_days not in (None, days):
            raise ValidationException(
                f"Point in time recovery of table {name} is set by its Table object: change or "
                "remove spec.pointInTimeRecovery there"
            )
        return self._operations["UpdateContinuousBackups"](body, caller)

    # Steps.

    def _advance(self, name: str) -> None:
        """Take one step for a table, unless it must wait."""
        if name in self._unanswered:
            self._take(name, *self._unanswered.pop(name))
            return
        if self._asks.is_open(name):
            waiting = Progress(settled=False, waiting="a client's request is under way")
            self._rest(name, waiting, 0.0)
            return
        present, desired = self._catalog.visible(name), self._desired[name]
        step: Step | Waiting | None
        if self._wanted[name].deleting:
            if present is None or present.table_id != self.holders.get(name).table_id:
                self._forget(name)
                return
            step = Waiting("the table is DELETING") if present.shown_status == "DELETING" else None
        elif not self._bind(name, present):
            self._pause(name, "the table for which the spec was sent has vanished")
            return
        else:
            assert desired is not None
            step = self._next_step(desired, present)
        if step is None:
            self._progress[name] = SETTLED
            del self._look_at[name]
        elif isinstance(step, Waiting):
            self._rest(name, Progress(settled=False, waiting=step.text), 0.0)
        else:
            self._take(name, step)

    def _next_step(self, desired: DesiredTable, present: Table | None) -> Step | Waiting | None:
        """Forget the edits that the table has, and return what to do about the others."""
        if present is None:
            return table_steps.next_step(desired, None)
        if self._scaling is not None:
            self._scaling.want(desired)
        spec, holder = self._wanted[present.name], self.holders.get(present.name)
        left = edits.remaining(desired, present, spec.edits)
        if present.shown_status != "CREATING" and left != spec.edits:
            self._write(present.name, replace(spec, edits=left), holder)
        changed = edits.to_change(desired, present, left, holder.withheld)
        return table_steps.next_step(self._unscaled(desired), present, changed)

    def _unscaled(self, desired: DesiredTable) -> DesiredTable:
        return desired if self._scaling is None else self._scaling.rest_of(desired)

    def _take(self, name: str, step: Step, answer: Pending[bytes] | None = None) -> None:
        """Take a step. `answer` is set if an earlier look has begun the step already."""
        try:
            if answer is None:
                _check_policy(step)
                logger.info("table %s: %s, as its object wants it", name, step.operation)
                answer = as_pending(self._operations[step.operation](step.body, self._caller))
                self._share(name, step.part)
            if answer.done:
                answer.result()
            else:
                self._unanswered[name] = step, answer
        except PASSING as error:
            self._rest(name, Progress(settled=False, waiting=str(error)), REFUSED_SECONDS)
        except DynamoDBError as error:
            refused = (error.name(), error.message or "")
            self._rest(name, Progress(settled=False, refused=refused), REFUSED_SECONDS)
        else:
            self._rest(name, Progress(settled=False, waiting=step.operation), 0.0)

    def _share(self, name: str, part: str) -> None:
        """Give other Regions an edit's final value together with its first step."""
        desired = self._desired[name]
        if self.regions and desired and Agreement.of(self._catalog.visible(name)):
            if final := edits.final_settings(self._unscaled(desired), part):
                self.regions.share(name, final.keys(), final)

    def _delete_table(self, table: Table, asked_at: float) -> None:
        named = {"TableName": table.name}
        if table.deletion_protection:
            unprotected = named | {"DeletionProtectionEnabled": False}
            self._tables.carry_out("UpdateTable", unprotected, self._caller)
        if self.regions and Agreement.of(table):
            self.regions.delete_replica(table.name, asked_at)
        else:
            self._tables.carry_out("DeleteTable", named, self._caller)

    def _look_again(self, name: str) -> None:
        if self._desired.get(name) is not None:
            self._look_at.setdefault(name, 0.0)

    def _pause(self, name: str, why: str) -> None:
        """Take no step until the operator sends a spec."""
        self._progress[name] = Progress(settled=False, waiting=why)
        del self._look_at[name]

    def _rest(self, name: str, progress: Progress, seconds: float) -> None:
        self._progress[name] = progress
        self._look_at[name] = self._clock.monotonic() + seconds

    # What is on record.

    def _check_object(self, name: str, uid: str, replaces: str | None) -> None:
        known = self._wanted.get(name)
        if known is not None and known.uid not in (uid, replaces):
            message = f"table {name} belongs to the object with the uid {known.uid}"
            raise Refused(HTTPStatus.CONFLICT, "NameInUse", message)

    def _check_not_restoring(self, table: Table) -> None:
        """Let a pool's restore bring its holder first, by which a spec's losses are judged."""
        try:
            self._tables.check_creation(table, self._caller)
        except DynamoDBError as error:
            raise Refused(HTTPStatus.CONFLICT, "Postponed", error.message or "") from None

    def _take_over(self, table: Table, claim: Claim) -> None:
        """Make the claim's namespace the owner, if the operator has allowed it this very table."""
        if table.owner == claim.namespace:
            return
        if table.owner is None or table.table_id == claim.table_id:
            self._set_owner(table, claim.namespace)
        else:
            message = f"another namespace has just created table {table.name}"
            raise Refused(HTTPStatus.CONFLICT, "NameInUse", message)

    def _set_owner(self, table: Table, owner: str | None) -> None:
        logger.info("the owner of table %s changes from %r to %r", table.name, table.owner, owner)
        self.on_new_owner(table := table.changed(owner=owner))  # first, as a repeat does both
        self._tables.save(table)

    def _bind(self, name: str, present: Table | None) -> bool:
        """Note the id of a new table. Return whether the spec is meant for what has the name."""
        holder, table_id = self.holders.get(name), "" if present is None else present.table_id
        if holder.name and table_id and not holder.table_id:
            self.holders.save(name, replace(holder, table_id=table_id))
        return holder.table_id in ("", table_id)

    def _note_change(self, name: str, before: Members | None, after: Members | None) -> None:
        """Let the change of a client or another Region end what the object wanted of its parts."""
        spec, holder = self._wanted.get(name), self.holders.get(name)
        if spec is None:
            return
        if before is None:  # The spec was for another table.
            self._forget(name)
        elif after is None:
            self._note_deletion(spec, self._catalog.tables[name], is_final=True)
        else:
            changed = parts.changed_parts(before, after)
            edited = {part: version for part, version in spec.edits.items() if part not in changed}
            withheld = [loss for loss in holder.withheld if losses.part_of(loss) not in changed]
            if (len(edited), len(withheld)) != (len(spec.edits), len(holder.withheld)):
                self._write(name, replace(spec, edits=edited), replace(holder, withheld=withheld))
            self._look_again(name)

    def _note_deletion(self, spec: TableSpec, table: Table, *, is_final: bool) -> None:
        holder = replace(self.holders.get(table.name), uid=spec.uid, table_id=table.table_id)
        holder = replace(holder, deleted_at=self._clock.now(), is_final=is_final)
        self._write(table.name, replace(spec, body=None, deleting=True, edits={}), holder)

    def _write(self, name: str, wanted: TableSpec, holder: Holder) -> None:
        self.holders.save_with(name, holder, wanted)
        self._remember(name, wanted)

    def _forget(self, name: str) -> None:
        if self._scaling is not None:
            self._scaling.forget(name)
        self.holders.forget_spec(name)
        for known in (self._wanted, self._desired, self._progress, self._look_at, self._unanswered):
            known.pop(name, None)

    def _remember(self, name: str, wanted: TableSpec) -> None:
        self._wanted[name] = wanted
        try:
            desired = None if wanted.body is None else desired_table.parse(wanted.body)
        except DynamoDBError as error:
            # The stored spec is no longer valid, so the table stays as it is.
            logger.error("the spec of table %s cannot be carried out: %s", name, error)
            self._desired[name] = None
            refused = (error.name(), error.message or "")
            self._progress[name] = Progress(settled=False, refused=refused)
            return
        self._desired[name] = desired
        self._rest(name, Progress(settled=False, waiting="not looked at yet"), 0.0)


def _parsed(body: Members) -> DesiredTable:
    try:
        return desired_table.parse(body)
    except DynamoDBError as error:
        message = error.message or error.name()
        raise Refused(HTTPStatus.UNPROCESSABLE_ENTITY, "InvalidTable", message) from error


def _check_policy(step: Step) -> None:
    """Refuse a public policy, as a gateway does. One that the table has already causes no step."""
    if document := step.body.get(POLICY_MEMBERS.get(step.operation, "")):
        try:
            check_not_public(document, None)
        except ValidationException as error:
            raise ValidationException(f"{error.message}. {NARROW_IT}") from None


def _has_protected(spec: TableSpec) -> bool:
    return parts.PROTECTION in (*parts.parts_of(spec.body or {}), *spec.edits)


def _check_nothing_dropped(desired: DesiredTable, undeleted: Table) -> None:
    """Refuse a spec that would drop indexes or tags of an undeleted table.

    Clients' changes were written into the deleted object, so its manifest may lack them.
    """
    if dropped := table_steps.dropped_parts(desired, _parsed(desired_table.body_of(undeleted))):
        message = (
            f"table {undeleted.name} was undeleted, and this spec would drop its "
            f"{', '.join(dropped)}: write each into the spec as the table has it. A later "
            "edit can remove it"
        )
        raise Refused(HTTPStatus.CONFLICT, "Contradicts", message)


def _is_going(name: str) -> Refused:
    message = f"table {name} is being deleted: it can be made again when it is gone"
    return Refused(HTTPStatus.CONFLICT, "Deleting", message)
