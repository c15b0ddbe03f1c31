"""Finds the objects that have a tableName, and spares the listing where only one has it.

Every reconcile of a Table or GlobalTable must know whether another object claims the same table.
The API server answers such a listing by reading all objects of the kind, so listing each time
would cost the square of their number.

Remembering that an object is the only one cannot hide a namesake for long: a newer object is not
remembered, so its own reconcile lists, finds both, and ends the memory of the older one.
"""

from __future__ import annotations

import asyncio
from collections import Counter
from typing import NamedTuple

from stator_operator.kubernetes.api import KubernetesApi
from stator_operator.kubernetes.kinds import Object, is_ending
from stator_operator.kubernetes.work_queue import Key

# A tool that renames an object may prune the old one first. Its deletion waits this long.
RENAME_SECONDS = 10.0


class _Identity(NamedTuple):
    name: str
    uid: str


class SoleObjects:
    """Finds objects by their tableName. The process has one. Its coroutines raise ApiError."""

    def __init__(self, api: KubernetesApi) -> None:
        self._api = api
        # By kind and namespace, and then by tableName.
        self._sole: dict[tuple[str, str], dict[str, _Identity]] = {}
        self._first_listing = asyncio.Lock()
        self.rename_seconds = RENAME_SECONDS
        self._ending_since: dict[Key, tuple[str, float]] = {}  # with the uid

    async def listed(self, kind: str, namespace: str, table_name: str) -> list[Object]:
        """List the objects with this tableName, as they are now."""
        found = await self._api.items(kind, namespace, fields=f"spec.tableName={table_name}")
        if (sole := self._sole.get((kind, namespace))) is not None:
            sole.pop(table_name, None)
            if len(found) == 1:
                sole[table_name] = _identity(found[0])
        return found

    async def known(self, kind: str, namespace: str, table_name: str) -> list[Object]:
        """Return what `listed` does, though perhaps without a namesake that was just made."""
        if known := (await self._of(kind, namespace)).get(table_name):
            body = await self._api.get(kind, namespace, known.name)
            if body is not None and _identity(body) == known:
                return [body]
        return await self.listed(kind, namespace, table_name)

    async def namesakes(self, body: Object) -> list[Object]:
        """Return the other objects of its kind and tableName. A deletion always lists them."""
        kind, namespace = body["kind"], body["metadata"]["namespace"]
        table_name, own = body["spec"]["tableName"], _identity(body)
        is_sole = (await self._of(kind, namespace)).get(table_name) == own
        if is_sole and not is_ending(body):
            return []
        found = await self.listed(kind, namespace, table_name)
        return [each for each in found if _identity(each) != own]

    def may_be_renamed(self, body: Object) -> bool:
        """Return whether its deletion was first seen so lately that a namesake may yet come."""
        return self._is_deleted_within(body, self.rename_seconds)

    def may_be_unprotected(self, body: Object) -> bool:
        """Return whether it was deleted so lately that its protection may yet be ended.

        This wait is longer than that for a rename, because somebody must first read the refusal.
        """
        return self._is_deleted_within(body, 3 * self.rename_seconds)

    def _is_deleted_within(self, body: Object, seconds: float) -> bool:
        if not is_ending(body):
            return False
        own, now = body["metadata"], asyncio.get_running_loop().time()
        key = Key(body["kind"], own["namespace"], own["name"])
        if key not in self._ending_since or self._ending_since[key][0] != own["uid"]:
            self._ending_since[key] = own["uid"], now
        return now - self._ending_since[key][1] < seconds

    def forget(self, key: Key) -> None:
        """Forget an object that is gone."""
        self._ending_since.pop(key, None)
        sole = self._sole.get((key.kind, key.namespace), {})
        for table_name in [name for name, each in sole.items() if each.name == key.name]:
            del sole[table_name]

    async def _of(self, kind: str, namespace: str) -> dict[str, _Identity]:
        """Return a namespace's sole objects by tableName. The first call lists them all at once."""
        if (kind, namespace) not in self._sole:
            async with self._first_listing:
                if (kind, namespace) not in self._sole:
                    listed = await self._api.items(kind, namespace, kept=_names)
                    counts = Counter(each["tableName"] for each in listed)
                    self._sole[kind, namespace] = {
                        each["tableName"]: each["identity"]
                        for each in listed
                        if counts[each["tableName"]] == 1
                    }
        return self._sole[kind, namespace]


def _identity(body: Object) -> _Identity:
    return _Identity(body["metadata"]["name"], body["metadata"]["uid"])


def _names(body: Object) -> Object:
    return {"identity": _identity(body), "tableName": body["spec"]["tableName"]}
