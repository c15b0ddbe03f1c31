"""The Secrets of a pool's AccessKeys: read, or made where there is none.

The operator may not watch Secrets, so it reads them in turns. Invariants: a Secret's entries are
never changed; a change of one object does not wait for the Secrets of all others.
"""

from __future__ import annotations

import asyncio
import heapq
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, field
from datetime import datetime
from typing import Final

from stator_core.features.access.manifests.manifest import (
    KEY_ID,
    SECRET_KEY,
    Flaw,
    entries_of,
    secret_name,
)
from stator_operator import naming
from stator_operator.access.past import Past
from stator_operator.kubernetes.api import KubernetesApi
from stator_operator.kubernetes.errors import Conflict, Refused, WebhookFails
from stator_operator.kubernetes.kinds import Object, has_labels
from stator_operator.objects.secrets import key_secret
from stator_operator.pools.apply import write_refused
from stator_operator.pools.secrets import new_access_key

FRESH_SECONDS: Final = 1.5
RENEWED_MAX: Final = 10  # at a time, which is once a second
READS_AT_ONCE: Final = 8
UNDECIDED: Final = "SupervisorAway"

Entries = dict[str, str] | Flaw


@dataclass(frozen=True, slots=True)
class _Read:
    entries: Entries = field(repr=False)
    key: Object
    at: float


class KeySecrets:
    def __init__(
        self, api: KubernetesApi, clock: Callable[[], float], wall: Callable[[], datetime]
    ) -> None:
        self._api, self._clock, self._wall = api, clock, wall
        self._past: Past | None = None
        self._read: dict[str, _Read] = {}  # by the AccessKey's uid

    def __len__(self) -> int:
        return len(self._read)

    async def of(self, keys: list[Object], past: Past | None) -> dict[str, Entries]:
        """Return the Secret's entries of each key, by uid.

        `past` is None without a supervisor. Raises ApiError.
        """
        if self._past is None and past is not None:
            self._read = {}
        self._past, bodies = past, {_uid(each): each for each in keys}
        self._read = {
            uid: read
            for uid, read in self._read.items()
            if uid in bodies and _generation(read.key) == _generation(bodies[uid])
        }
        await self._renew_all([key for uid, key in bodies.items() if uid not in self._read])
        await self.have_changed()
        return {uid: read.entries for uid, read in self._read.items()}

    async def have_changed(self) -> bool:
        """Reread the Secrets that were read longest ago, and return whether one has changed.

        Raises ApiError.
        """
        before = self._clock() - FRESH_SECONDS
        stale = (read for read in self._read.values() if read.at <= before)
        due = heapq.nsmallest(RENEWED_MAX, stale, key=lambda read: read.at)
        await self._renew_all([read.key for read in due])
        # A flaw equals nothing but itself; its text does.
        return any(str(it.entries) != str(self._read[_uid(it.key)].entries) for it in due)

    async def _renew_all(self, keys: list[Object]) -> None:
        for first in range(0, len(keys), READS_AT_ONCE):
            reads = map(self._renew, keys[first : first + READS_AT_ONCE])
            for failure in await asyncio.gather(*reads, return_exceptions=True):
                if failure is not None:
                    raise failure

    async def _renew(self, key: Object) -> None:
        entries: Entries
        try:
            entries = entries_of(await self._secret(key))
        except Flaw as flaw:
            entries = flaw.with_traceback(None)
        except (Refused, WebhookFails) as error:
            refused = write_refused(error)
            entries = Flaw(refused.reason, refused.message)
        self._read[_uid(key)] = _Read(entries, key, self._clock())

    async def _secret(self, key: Object) -> Object:
        namespace = key["metadata"]["namespace"]
        name = secret_name(key["metadata"]["name"], key["spec"])
        if found := await self._api.get("Secret", namespace, name):
            if self._past is not None and self._past.is_restored(key) and _is_orphan(found):
                owners = key_secret(key, name, {})["metadata"]["ownerReferences"]
                with suppress(Refused, WebhookFails):  # The key works without an owner too.
                    await self._api.merge_if_unchanged(
                        found, {"metadata": {"ownerReferences": owners}}
                    )
            return found
        if self._past is None:
            raise Flaw(UNDECIDED, "only the pool knows whether it has had a key before")
        present = await self._api.get(key["kind"], namespace, key["metadata"]["name"])
        if present is None or _uid(present) != _uid(key):
            raise Flaw("SecretUnusable", "its Secret has gone together with the AccessKey")
        key_id, secret = new_access_key().split()
        entries = self._past.former_entries(key, self._wall())
        try:
            return await self._api.create(
                key_secret(key, name, entries or {KEY_ID: key_id, SECRET_KEY: secret})
            )
        except Conflict:  # It was applied together with its AccessKey.
            if found := await self._api.get("Secret", namespace, name):
                return found
            raise


def _is_orphan(secret: Object) -> bool:
    """Return whether the operator made this Secret for an AccessKey, and it has lost its owner."""
    is_of_key = set(secret.get("data") or ()) == {KEY_ID, SECRET_KEY}
    is_generated = is_of_key and has_labels(secret, naming.MANAGED_BY_US)
    return is_generated and not secret["metadata"].get("ownerReferences")


def _uid(key: Object) -> str:
    return str(key["metadata"]["uid"])


def _generation(key: Object) -> int:
    return int(key["metadata"]["generation"])
