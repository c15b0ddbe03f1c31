"""Reads and writes what a pool remembers of its access objects. `past.py` decides by it.

Before a copy of a deleted AccessKey takes over its record, that identity leaves the pool's
declaration. So the copy cannot get the deleted key.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping
from dataclasses import dataclass

from stator_core.features.access.manifests.manifest import KEY, KINDS, POLICY, ROLE, USER, Manifest
from stator_core.features.access.manifests.specs import bounds_account
from stator_core.features.operator_api.object_records import State
from stator_operator.access.past import (
    BOUNDS_ACCOUNT,
    BOUNDS_ANNOTATION,
    UID_WITH_SECRET,
    Past,
    bounds_text,
    without_identities,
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
        own, forgotten, bound = pool["metadata"], [], set()
        declaration = (await self._ask(pool, "GET"))["declared"]
        uids = {(it["kind"], it["metadata"]["name"]): it["metadata"]["uid"] for it in bodies}
        for kind in KINDS:
            for record in await self.records.listed(pool, kind, own["namespace"]):
                uid = uids.get((kind, record.name))
                is_known = record.state is State.KNOWN
                # A pool that is being deleted records no deletion, but must still revoke a key.
                if uid is None and (not is_known or is_ending(pool)):
                    forgotten.append(record)
                elif uid is None:
                    await self._note_absence(pool, record)
                elif uid == record.uid:
                    bound.add(uid)
        new_keys = [it for it in bodies if it["kind"] == KEY and it["metadata"]["uid"] not in bound]
        declaration = await self._disown_deleted_keys(pool, declaration, new_keys)
        present = {each.uid: each for each in await self.records.identify_all(pool, bodies)}
        return Past(present, forgotten, declaration)

    async def _note_absence(self, pool: Object, record: ObjectRecord) -> None:
        """Record that an object was deleted, or names another pool now."""
        is_gone = await self.records.was_deleted(pool, record.kind, record.namespace, record.name)
        if not is_gone and record.kind == POLICY:
            await self.records.save(pool, record, {})  # It bounds this pool's account no more.

    async def _disown_deleted_keys(
        self, pool: Object, declaration: Object, new_keys: list[Object]
    ) -> Object:
        """Store and return the declaration without the identities of deleted keys that have copies.

        A copy takes over its original's record, which then no longer shows the deletion. So this
        comes first, or the pool would give the copy the deleted key.
        """
        deleted = set()
        for body in new_keys if KINDS[KEY] in declaration else ():
            record = await self.records.awaiting(pool, body)
            if record is not None and record.state is not State.FORGOTTEN:
                deleted.add(record.identity)
        if (disowned := without_identities(declaration, deleted)) != declaration:
            await self._ask(pool, "PUT", {"declared": disowned})
        return disowned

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
            elif manifest.kind == KEY and past.is_restored(body):
                await self.records.save(pool, record, {UID_WITH_SECRET: record.uid})
            elif manifest.kind in (USER, ROLE):
                if bounding or BOUNDS_ANNOTATION in body["metadata"]["annotations"]:
                    text = bounds_text(body, bounding)
                    await self.records.annotate(body, BOUNDS_ANNOTATION, text)

    async def _ask(self, pool: Object, method: str, members: Object | None = None) -> Object:
        namespace, name = pool["metadata"]["namespace"], pool["metadata"]["name"]
        if (address := await self.observer.supervisor(namespace, name)) is None:
            raise SupervisorAway(f"pool {namespace}/{name} has no leading supervisor")
        try:
            return await self.observer.supervisors.ask(address, method, "/v1/access", members)
        except SupervisorRefused as refused:
            raise SupervisorAway(str(refused)) from None
