"""Keeps a Secret in each team's namespace, and gives `account_sync.py` the keys that they hold.

Deleting a team's Secret replaces its key. But a Secret that is missing under a StoragePool of a new
UID was lost together with that, so its key stays. Nothing that a team does to its Secret or its
namespace keeps another key from being declared or revoked.
"""

from __future__ import annotations

import asyncio
import base64
import re
from collections.abc import Mapping
from typing import Final, NamedTuple

from stator_core.features.access.manifests.manifest import SECRET_KEY, Flaw, Manifest
from stator_operator import naming
from stator_operator.access.key_secrets import READS_AT_ONCE
from stator_operator.access.past import Past
from stator_operator.access.team_access import AUTHORITY, key_id, manifests_of, secret_entries
from stator_operator.kubernetes.conditions import Condition
from stator_operator.kubernetes.errors import ApiError, Refused, WebhookFails
from stator_operator.kubernetes.event_reasons import Announcement
from stator_operator.kubernetes.kinds import Object, has_labels
from stator_operator.kubernetes.status_writing import StatusWriter
from stator_operator.objects.secrets import team_secret
from stator_operator.pools.apply import write_refused
from stator_operator.pools.secrets import new_access_key
from stator_operator.teams.shares import Team, shares_of
from stator_operator.teams.sharing import CREDENTIALS_READY, Sharing

# Secrets cannot be watched. They are read again after this long, or less often with many teams.
FRESH_SECONDS: Final = 5.0
SECONDS_PER_TEAM: Final = 0.2
_SECRET_KEY: Final = re.compile(r"[!-~]{40,128}")


class _Read(NamedTuple):
    secret_key: str | None
    flaw: Flaw | None = None
    former_uid: str = ""  # of the StoragePool, while a lost Secret is not back


class TeamKeys:
    """The keys of one pool's teams. Its coroutines raise ApiError."""

    def __init__(self, sharing: Sharing, status_writer: StatusWriter) -> None:
        self._sharing, self._api, self._poster = sharing, status_writer.api, status_writer.poster
        self._read: dict[str, _Read] = {}  # by namespace
        self._manifests: dict[str, list[Manifest]] = {}
        self._fresh_until = 0.0
        self._past: Past | None = None
        self.pool_uid = ""
        self.generation = 0  # of the StoragePool that the Secrets were written for

    def note_table(self, namespace: str) -> bool:
        """Note that a Table of this namespace names the pool.

        Return whether the team now needs a Secret.
        """
        read = self._read.get(namespace)
        lacks_secret = (
            read is not None and not read.flaw and (read.former_uid or not read.secret_key)
        )
        return bool(lacks_secret) and bool(self._read.pop(namespace))

    async def manifests(self, pool: Object, past: Past | None) -> list[Manifest]:
        """Bring the Secrets up to date, and return what to declare."""
        teams, self._manifests = shares_of(pool).teams, {}
        uid = pool["metadata"]["uid"]
        if uid != self.pool_uid or (self._past is None and past is not None):
            self._read = {}
        self._past, self.pool_uid = past, uid
        await self._refresh(pool, teams)
        audit = pool["spec"].get("audit", {}).get("table")
        for name, read in list(self._read.items()):
            if read.secret_key:
                seen = read.former_uid or uid
                self._manifests[name] = manifests_of(teams[name], read.secret_key, seen, audit)
        return [each for of_team in self._manifests.values() for each in of_team]

    async def report(self, pool: Object, flaws: Mapping[Manifest, Flaw]) -> None:
        """Tell teams' Tables of a declaration that was taken, and post its flaws on the pool."""
        name, said = shares_of(pool).pool, {}
        before = self._sharing.credentials.get(name, {})
        for namespace, read in list(self._read.items()):
            found = (flaws[it] for it in self._manifests.get(namespace, ()) if it in flaws)
            if flaw := read.flaw or next(found, None):
                said[namespace] = Condition(CREDENTIALS_READY, False, flaw.reason, str(flaw))
                if said[namespace] != before.get(namespace):
                    event = Announcement("Warning", flaw.reason, f"team {namespace}: {flaw}", "")
                    await self._poster.post(pool, [event])
            elif read.secret_key is not None and not read.former_uid:
                text = f"Secret {naming.team_secret_name(name)} has the endpoint and the key"
                said[namespace] = Condition(CREDENTIALS_READY, True, "KeyIssued", text)
        self._sharing.credentials[name] = said

    async def _refresh(self, pool: Object, teams: Mapping[str, Team]) -> None:
        now, generation = asyncio.get_running_loop().time(), pool["metadata"]["generation"]
        if now >= self._fresh_until or generation != self.generation:
            self._read, self.generation = {}, generation
            self._fresh_until = now + max(FRESH_SECONDS, SECONDS_PER_TEAM * len(teams))
        due = [team for namespace, team in teams.items() if namespace not in self._read]
        authority = await self._authority(pool) if due else None
        for first in range(0, len(due), READS_AT_ONCE):
            batch = due[first : first + READS_AT_ONCE]
            reads = await asyncio.gather(*(self._keep(it, pool, authority) for it in batch))
            self._read.update(zip((it.namespace for it in batch), reads, strict=True))

    async def _authority(self, pool: Object) -> str | None:
        """Return None while the gateways' Secret is missing. Teams then keep what they have."""
        if (name := pool["spec"]["gateway"].get("tlsSecretName")) is None:
            return ""
        secret = await self._api.get("Secret", pool["metadata"]["namespace"], name)
        return None if secret is None else _entry(secret, AUTHORITY)

    async def _keep(self, team: Team, pool: Object, authority: str | None) -> _Read:
        name, lost = naming.team_secret_name(team.pool), self._lost_key(team)
        if not self._sharing.serves(team.namespace):
            text = "the operator does not serve this namespace: add it to operator.namespaces"
            return _Read(None, Flaw("NamespaceNotServed", text))
        try:
            found = await self._api.get("Secret", team.namespace, name)
            if found is None and not (
                self._past and await self._sharing.has_joined(team.pool, team.namespace)
            ):
                return lost
        except Refused as error:
            return lost._replace(flaw=_flaw(error))
        if found is not None and not has_labels(found, naming.TEAM_SECRET_LABELS):
            text = f"the operator did not create Secret {name}: delete it, to get the pool's key"
            return _Read(None, Flaw("SecretTaken", text))
        stored = _entry(found, SECRET_KEY)
        usable = stored if _SECRET_KEY.fullmatch(stored) else None
        secret_key = usable or (found is None and lost.secret_key) or new_access_key().split()[1]
        authority = _entry(found, AUTHORITY) if authority is None else authority
        entries = secret_entries(team, pool, secret_key, authority)
        wanted = team_secret(team.namespace, name, entries)
        try:
            if found is None:
                await self._api.create(wanted)
            elif any(_entry(found, entry) != text for entry, text in entries.items()):
                await self._api.merge_if_unchanged(found, {"data": wanted["data"]})
        except ApiError as error:
            return (_Read(usable) if found else lost)._replace(flaw=_flaw(error))
        return _Read(secret_key)

    def _lost_key(self, team: Team) -> _Read:
        known = self._past.keys.get(key_id(team), {}) if self._past else {}
        if known.get("uid", "") in ("", self.pool_uid):
            return _Read(None)
        return _Read(known["secret"], former_uid=known["uid"])


def _entry(secret: Object | None, name: str) -> str:
    encoded = (secret or {}).get("data", {}).get(name) or ""
    return base64.b64decode(encoded).decode(errors="replace")


def _flaw(error: ApiError) -> Flaw:
    if isinstance(error, Refused | WebhookFails):
        refused = write_refused(error)
        return Flaw(refused.reason, refused.message)
    return Flaw("Postponed", f"the Secret could not be written, and is retried: {error}")
