"""Reads and writes what a pool remembers of its access objects. `past.py` decides by it."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from dataclasses import dataclass, replace
from http import HTTPStatus

from stator_core.features.access.manifests.manifest import KEY, KINDS, POLICY, ROLE, USER, Manifest
from stator_core.features.access.manifests.specs import bounds_account
from stator_core.features.operator_api.object_records import State
from stator_operator.access.past import (
    BOUNDS_ACCOUNT,
    BOUNDS_ANNOTATION,
    REVOKED,
    UID_WITH_SECRET,
    Past,
    bounds_text,
)
from stator_operator.kubernetes.kinds import Object, is_ending
from stator_operator.object_records import ObjectRecord, ObjectRecords
from stator_operator.pools.observe import Observer
from stator_operator.pools.supervisor_client import SupervisorAway, SupervisorRefused


@dataclass(frozen=True, slots=True)
class AccessRecords:
    """The pools' records of access objects. Its coroutines raise ApiError and SupervisorAway."""

    observer: Observer
    records: ObjectRecords

    async def read(self, pool: Object, bodies: list[Object]) -> Past:
        own, forgotten, deleted = pool["metadata"], [], set()
        declaration = await self._declaration(own["namespace"], own["name"])
        uids = {(it["kind"], it["metadata"]["name"]): it["metadata"]["uid"] for it in bodies}
        for kind in KINDS:
            for record in await self.records.listed(pool, kind, own["namespace"]):
                uid = uids.get((kind, record.name))
                is_known = record.state is State.KNOWN
                # A pool that is being deleted records no deletion, but must still revoke a key.
                if uid is None and (not is_known or is_ending(pool)):
                    forgotten.append(record)
                elif is_known and uid != record.uid:
                    await self._note_absence(pool, record, is_replaced=uid is not None)
                    deleted.add(record.identity)
        present = {each.uid: each for each in await self.records.identify_all(pool, bodies)}
        present |= {  # A pool whose records are at their bound has not saved this fact.
            each.uid: replace(each, facts={REVOKED: True})
            for each in present.values()
            if each.kind == KEY and each.identity in deleted
        }
        return Past(present, forgotten, declaration)

    async def _note_absence(self, pool: Object, record: ObjectRecord, *, is_replaced: bool) -> None:
        """Record that an object was deleted, or names another pool now."""
        if record.kind == KEY:
            await self.records.save(pool, record, {REVOKED: True})
        if is_replaced:
            return
        is_gone = await self.records.was_deleted(pool, record.kind, record.namespace, record.name)
        if not is_gone and record.kind == POLICY:
            await self.records.save(pool, record, {})  # It bounds this pool's account no more.

    async def write(
        self,
        pool: Object,
        past: Past,
        bodies: Mapping[Manifest, Object],
        sent: Collection[Manifest],
    ) -> None:
        """Record the objects' facts, once the supervisor has taken the `sent` manifests."""
        bounding = [each.name for each in sent if bounds_account(each)]
        for manifest, body in ((each, bodies[each]) for each in sent if each in bodies):
            record = past.records[body["metadata"]["uid"]]
            if manifest.kind == POLICY:
                facts = {BOUNDS_ACCOUNT: True} if bounds_account(manifest) else {}
                await self.records.save(pool, record, facts)
            elif manifest.kind == KEY and (past.is_restored(body) or REVOKED in record.facts):
                await self.records.save(pool, record, {UID_WITH_SECRET: record.uid})
            elif manifest.kind in (USER, ROLE):
                if bounding or BOUNDS_ANNOTATION in body["metadata"]["annotations"]:
                    text = bounds_text(body, bounding)
                    await self.records.annotate(body, BOUNDS_ANNOTATION, text)

    async def _declaration(self, namespace: str, pool: str) -> Object:
        if (address := await self.observer.supervisor(namespace, pool)) is None:
            raise SupervisorAway(f"pool {namespace}/{pool} has no leading supervisor")
        try:
            answer = await self.observer.supervisors.ask(address, "GET", "/v1/access")
        except SupervisorRefused as refused:
            if refused.status != HTTPStatus.NOT_FOUND:
                raise SupervisorAway(str(refused)) from None
            return {}  # A supervisor up to 0.4.0 does not say.
        return dict(answer["declared"])
