"""Sends each pool's supervisor everything that the access objects of its namespace declare.

The users and keys of the pool's teams (`team_keys.py`) are part of that declaration.
Run by `each_pool.py`, so that no queue of other objects stands before a key that is disabled. A
watch wakes it. Invariant: a declaration is made of whole lists of all five kinds, or not at all.
"""

from __future__ import annotations

import asyncio
import base64
import logging
from collections.abc import Callable, Iterable
from contextlib import suppress
from dataclasses import dataclass, field
from datetime import datetime
from typing import Final
from weakref import WeakKeyDictionary

from stator_core.features.access.manifests.declaring import Declared, declare
from stator_core.features.access.manifests.manifest import (
    KEY,
    KINDS,
    POLICY,
    ROLE,
    USER,
    Flaw,
    Manifest,
)
from stator_core.features.access.manifests.specs import Cluster, bounds_account
from stator_core.json_types import Members
from stator_core.times import epoch_seconds
from stator_operator import naming
from stator_operator.access import status
from stator_operator.access.key_secrets import UNDECIDED, KeySecrets
from stator_operator.access.past import BOUNDS_ANNOTATION, Past, lacking_bounds, lost_bound
from stator_operator.access.recording import AccessRecords
from stator_operator.access.team_keys import TeamKeys
from stator_operator.backups.outcome import Blocked, Outcome, status_of
from stator_operator.kubernetes.conditions import conditions_of, with_cause
from stator_operator.kubernetes.errors import NotFound, RoleLacksRule
from stator_operator.kubernetes.kinds import Object, PoolName
from stator_operator.kubernetes.status_writing import StatusWriter
from stator_operator.kubernetes.token_issuer import TokenIssuer
from stator_operator.kubernetes.work_queue import Key
from stator_operator.object_records import IDENTITY_ANNOTATION, ObjectRecords
from stator_operator.objects.secrets import ACCESS_KEYS_KEY
from stator_operator.pools.observe import Observer
from stator_operator.pools.supervisor_client import SupervisorAway, SupervisorRefused
from stator_operator.teams.sharing import Sharing

logger = logging.getLogger(__name__)

ACCESS_KINDS: Final = tuple(KINDS)
ROUND_SECONDS: Final = 10.0  # for ends of keys, and a supervisor that has lost its store
SECRETS_SECONDS: Final = 1.0
AWAY_SECONDS: Final = 1.0
IDLE_SECONDS: Final = 300.0  # while a pool has no such objects
PAUSE_SECONDS: Final = 0.2  # between two looks, however much happens
STATUSES_MAX: Final = 20  # written in one look
_NOT_YET: Final = "it does not hold yet: the supervisor of StoragePool"


@dataclass(slots=True)
class _Pool:
    namespace: str
    name: str
    secrets: KeySecrets
    teams: TeamKeys
    woken: asyncio.Event = field(default_factory=asyncio.Event)
    has_had_objects: bool = False


class AccountSync:
    """Syncs the accounts of all pools. The process has one. `wall` tells the time of day."""

    def __init__(
        self,
        observer: Observer,
        status_writer: StatusWriter,
        wall: Callable[[], datetime],
        sharing: Sharing | None = None,
        records: ObjectRecords | None = None,
    ) -> None:
        self._observer, self._status_writer, self._wall = observer, status_writer, wall
        self._api, self._sharing = observer.api, sharing or Sharing(observer)
        records = records or ObjectRecords(self._api, observer.supervisors, observer.supervisor)
        self._records = AccessRecords(observer, records)
        self._issuer = TokenIssuer(self._api)
        # By the task that `each_pool.py` has for a pool, so it goes with the pool.
        self._pools: WeakKeyDictionary[asyncio.Task[object], _Pool] = WeakKeyDictionary()

    def concerned(self, body: Object) -> Iterable[Key]:
        """Return the key of a changed object, and wake all pools of its namespace.

        All are woken because the object may have belonged to another pool before.
        """
        own = body["metadata"]
        self._wake(own["namespace"])
        return (Key(body["kind"], own["namespace"], own["name"]),)

    def note_pool(self, body: Object) -> None:
        """Wake a pool's sync if its spec is new, because that may have added or removed a team."""
        own = body["metadata"]
        for pool in self._named((own["namespace"], own["name"])):
            if (pool.teams.pool_uid, pool.teams.generation) != (own["uid"], own["generation"]):
                pool.woken.set()

    def note_table(self, body: Object) -> None:
        """Wake a pool's sync for a team's first Table, with which the team gets its Secret."""
        namespace = body["metadata"]["namespace"]
        for pool in self._named(naming.referenced_pool(body["spec"].get("pool", ""), namespace)):
            if pool.teams.note_table(namespace):
                pool.woken.set()

    def _named(self, name: PoolName) -> list[_Pool]:
        return [each for each in self._pools.values() if (each.namespace, each.name) == name]

    async def reconcile(self, key: Key) -> float | None:
        """Reconcile an object that no pool handles, because it is gone or has none.

        Raises ApiError.
        """
        body = await self._api.get(key.kind, key.namespace, key.name)
        if body is None:
            self._status_writer.metrics.said(key.kind, key.namespace, key.name, [])
        elif await self._api.metadata("StoragePool", key.namespace, _pool_of(body)) is None:
            text = f"namespace {key.namespace} has no StoragePool {_pool_of(body)}: set spec.pool"
            await self._say(body, status.flawed(Flaw("PoolUnknown", text)))
        elif not conditions_of(body):  # No watch may have told of it.
            self._wake(key.namespace)
        return None

    async def once(self, namespace: str, name: str) -> float:
        """Look, and wait until there is cause to look again. Raises ApiError."""
        task = asyncio.current_task()
        assert task is not None
        secrets = KeySecrets(self._api, task.get_loop().time, self._wall)
        teams = TeamKeys(self._sharing, self._status_writer)
        pool = self._pools.setdefault(task, _Pool(namespace, name, secrets, teams))
        pool.woken.clear()
        left = await self._look(pool, name)
        while left > 0:
            seconds = min(left, SECRETS_SECONDS) if len(pool.secrets) else left
            left -= seconds
            with suppress(TimeoutError):
                async with asyncio.timeout(seconds):
                    await pool.woken.wait()
            if pool.woken.is_set() or await pool.secrets.have_changed():
                break
        return PAUSE_SECONDS

    def _wake(self, namespace: str) -> None:
        for pool in self._pools.values():
            if pool.namespace == namespace:
                pool.woken.set()

    async def _look(self, pool: _Pool, name: str) -> float:
        """Sync one pool's account, and return the seconds until the next look."""
        try:
            bodies = await self._objects(pool.namespace, name)
        except (NotFound, RoleLacksRule) as error:
            logger.warning("access to %s/%s stays as it is: %s", pool.namespace, name, error)
            return ROUND_SECONDS
        if (its_pool := await self._sharing.pool((pool.namespace, name))) is None:
            return AWAY_SECONDS
        is_used = bool(bodies or its_pool["spec"].get("teams"))
        pool.has_had_objects |= is_used
        past = None
        with suppress(SupervisorAway):
            past = await self._records.read(its_pool, bodies)
        manifests, flaws = await _manifests(bodies, pool.secrets, past)
        held = await self._declare(pool, its_pool, past, manifests, flaws)
        if bodies and await self._api.metadata("StoragePool", pool.namespace, name) is None:
            return AWAY_SECONDS  # It has just gone, and `reconcile` says so.
        written = 0
        for manifest, body in manifests.items():
            if held is not None and manifest in flaws and flaws[manifest].reason == UNDECIDED:
                outcome: Outcome | None = Outcome((held.condition("Ready"),))
            elif manifest in flaws:
                outcome = status.flawed(flaws[manifest])
            else:
                outcome = status.sound(body, manifest, held, self._wall())
            if (written := written + await self._say(body, outcome)) == STATUSES_MAX:
                return 0.0
        if held is not None:
            return AWAY_SECONDS if pool.has_had_objects else ROUND_SECONDS
        return ROUND_SECONDS if is_used else IDLE_SECONDS

    async def _declare(
        self,
        pool: _Pool,
        its_pool: Object,
        past: Past | None,
        manifests: dict[Manifest, Object],
        flaws: dict[Manifest, Flaw],
    ) -> Blocked | None:
        """Return why the supervisor has not taken the declaration. Adds to `flaws`."""
        name, stand_ins = (pool.namespace, pool.name), [*past.stand_ins(manifests)] if past else []
        policies = {each.name for each in (*manifests, *stand_ins) if each.kind == POLICY}
        for manifest, body in manifests.items():
            if flaw := lacking_bounds(body, policies):
                flaws[manifest] = flaw
        sound, held = [each for each in manifests if each not in flaws] + stand_ins, None
        try:
            sound += await pool.teams.manifests(its_pool, past)
        except SupervisorAway:  # A declaration without the teams would revoke their keys.
            past = None
        declared = declare(sound, status.ACCOUNT, await self._cluster(*name, manifests))
        try:
            if past is None:
                raise await self._away(*name)
            flaws |= _refused(await self._hand_in(*name, declared), sound)
            lost = [it.name for it in stand_ins if bounds_account(it) and it in declared.flaws]
            flaws |= {
                it: lost_bound(lost[0]) for it in sound if lost and it.kind in (USER, ROLE, KEY)
            }
            await pool.teams.report(its_pool, flaws | declared.flaws)
            await self._records.write(its_pool, past, manifests, sound)
        except Blocked as error:
            held = error
        flaws |= await self._administrators(*name, manifests) | declared.flaws
        return held

    async def _objects(self, namespace: str, pool: str) -> list[Object]:
        """List a pool's access objects.

        One that is being deleted counts as gone, whatever finalizer holds it.
        """
        found = []
        for kind in ACCESS_KINDS:
            for body in await self._api.items(kind, namespace):
                own = body["metadata"]
                if _pool_of(body) == pool and "deletionTimestamp" not in own:
                    own.pop("managedFields", None)  # It is large, like kubectl's annotation.
                    given, ours = (
                        own.get("annotations", {}),
                        (IDENTITY_ANNOTATION, BOUNDS_ANNOTATION),
                    )
                    own["annotations"] = {each: given[each] for each in ours if each in given}
                    found.append(body)
        return found

    async def _cluster(self, namespace: str, pool: str, manifests: Iterable[Manifest]) -> Cluster:
        has_roles = any(each.kind == ROLE for each in manifests)
        if has_roles and (issuer := await self._issuer.current()):
            return Cluster(namespace, issuer.name, issuer.provider(namespace, pool))
        return Cluster(namespace, "", {})

    async def _hand_in(self, namespace: str, pool: str, declared: Declared) -> list[Members]:
        """Send a declaration, and return the supervisor's problems with it. Raises Blocked."""
        text = f"{_NOT_YET} {pool}"
        address = await self._observer.supervisor(namespace, pool)
        if address is None:
            raise await self._away(namespace, pool)
        try:
            members = {"declared": declared.members}
            answer = await self._observer.supervisors.ask(address, "PUT", "/v1/access", members)
        except SupervisorAway:
            raise await self._away(namespace, pool) from None
        except SupervisorRefused as refused:
            raise Blocked("SupervisorRefuses", f"{text} says: {refused.message}") from None
        return list(answer["problems"])

    async def _away(self, namespace: str, pool: str) -> Blocked:
        body = await self._api.get("StoragePool", namespace, pool)
        text = with_cause(f"{_NOT_YET} {pool} does not answer", body)
        return Blocked("SupervisorAway", text, passes=True)

    async def _administrators(
        self, namespace: str, pool: str, manifests: Iterable[Manifest]
    ) -> dict[Manifest, Flaw]:
        """Return a flaw for each key that the pool's own Secret has too.

        Gateways find such a key there first.
        """
        keys = [each for each in manifests if each.kind == KEY]
        name = naming.access_keys_secret_name(pool)
        secret = await self._api.get("Secret", namespace, name) if keys else None
        text = base64.b64decode((secret or {}).get("data", {}).get(ACCESS_KEYS_KEY, ""))
        words = status.words_of(text.decode(errors="replace"))
        message = f"it may do everything, even if disabled, until you take it out of Secret {name}"
        flaw = Flaw("AdministratorKey", message)
        return {each: flaw for each in keys if each.declared_name in words}

    async def _say(self, body: Object, outcome: Outcome | None) -> bool:
        """Write an object's status, and return whether it has changed."""
        if outcome is None:
            return False
        wanted = status_of(body, outcome, self._wall(), ends=False)
        await self._status_writer.write(body, wanted)
        return wanted != body.get("status")


def _pool_of(body: Object) -> str:
    return str(body["spec"].get("pool", "default"))


async def _manifests(
    bodies: list[Object], secrets: KeySecrets, past: Past | None
) -> tuple[dict[Manifest, Object], dict[Manifest, Flaw]]:
    """Return the manifests, each with its object, and the flaws of Secrets. Raises ApiError."""
    entries = await secrets.of([each for each in bodies if each["kind"] == KEY], past)
    manifests, flaws = {}, {}
    for body in bodies:
        own = body["metadata"]
        secret = entries.get(own["uid"])
        uid, since = own["uid"], own.get("creationTimestamp")
        if past is not None:
            uid, since = past.records[uid].identity, past.records[uid].created
        created = int(epoch_seconds(since)) if since else 0
        usable = None if isinstance(secret, Flaw) else secret
        manifest = Manifest(body["kind"], own["name"], body["spec"], usable, uid, created)
        manifests[manifest] = body
        if isinstance(secret, Flaw):
            flaws[manifest] = secret
    return manifests, flaws


def _refused(problems: list[Members], manifests: Iterable[Manifest]) -> dict[Manifest, Flaw]:
    """Return the flaws that only the supervisor knows, such as names that IAM's API has taken."""
    by_name = {(each["kind"], each["name"]): each for each in problems}
    of_issuer = next((each for each in problems if each["kind"] == "providers"), None)
    reasons = {"NameTaken": "NameInUse", "Missing": "DependencyUnknown"}
    flaws = {}
    for manifest in manifests:
        problem = by_name.get((KINDS[manifest.kind], manifest.declared_name))
        if problem := problem or (of_issuer if manifest.spec.get("serviceAccounts") else None):
            reason = reasons.get(problem["reason"], "InvalidSpec")
            flaws[manifest] = Flaw(reason, problem["message"])
    return flaws
