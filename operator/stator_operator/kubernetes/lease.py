"""Leader election by a Lease: the holder works, the others wait, and one that loses it exits.

In: the Lease object, as it is read every few seconds, and a clock that no one sets. Out: whether to
take it, renew it, wait, or end (`awaited_holder`); `LeaseHolder` asks the API accordingly. Used by
`operator_process.py`.

Invariant: an operator has ended before another may begin. A holder that could not renew for
RENEW_SECONDS_MAX ends; others take the Lease only when they have seen it unchanged for
LEASE_SECONDS, by their own clocks: no two machines' clocks are compared. The writes are guarded by
the object's version, so of two that take it at one time one fails. `may_work` is asked before every
write of the operator, so one that was frozen does not finish what it was at when it wakes.

A Lease that is older than its holder's last write shows that etcd was restored. The holder then
ends too, because its watches and all that it remembers are of a history that no longer exists.

The Lease also keeps older operators away from newer data, because no rollback replaces it. It is
annotated with the highest format level that a pool has had, and an operator that does not support
that level never takes it. The oldest ones read no annotation. They honour a holder and its
duration, though, so an annotated Lease always names a holder, and claims to last for decades.

Kubernetes: "Leases".
"""

from __future__ import annotations

import asyncio
import copy
import logging
from collections.abc import Callable
from dataclasses import dataclass
from datetime import datetime
from typing import Any

from stator_core.format_level import NEWEST, OLDEST
from stator_core.times import time_text
from stator_operator.clock import elapsed
from stator_operator.kubernetes.api import KubernetesApi
from stator_operator.kubernetes.errors import ApiError, Conflict
from stator_operator.kubernetes.kinds import Object, new_object

logger = logging.getLogger(__name__)

# Clients change tables through the operator, so another takes over within 12 s of a machine's loss.
LEASE_SECONDS = 11
RENEW_SECONDS_MAX = 9.0
ROUND_SECONDS = 1.0
LEVEL_ANNOTATION = "stator.dev/format-level"
DECADES_SECONDS = 2**31 - 1  # the most that the field holds
# An older operator logs "operator HOLDER is at work: waiting".
VACANCY = "of a newer release (its pools cannot be rolled back: run helm upgrade again)"


class LeaseLost(Exception):
    """Somebody else may be at work by now. The text says how it was lost."""


@dataclass(frozen=True, slots=True)
class Seen:
    """The Lease's version, and since when (seconds of one's own clock) it has been that."""

    version: str
    since: float


def level_of(lease: Object | None) -> int:
    """Return the format level that an operator must support to take the Lease, or 0."""
    text = (lease or {}).get("metadata", {}).get("annotations", {}).get(LEVEL_ANNOTATION, "")
    return int(text) if text.isdecimal() else 0


def reserved(lease: Object, level: int) -> Object:
    """Return the Lease, kept from operators that lack this format level or the one that it has."""
    level = max(level, level_of(lease))
    if level < OLDEST:
        return lease
    body = copy.deepcopy(lease)
    body["metadata"].setdefault("annotations", {})[LEVEL_ANNOTATION] = str(level)
    body["spec"]["holderIdentity"] = body["spec"]["holderIdentity"] or VACANCY
    body["spec"]["leaseDurationSeconds"] = DECADES_SECONDS
    return body


def awaited_holder(lease: Object | None, identity: str, seen: Seen | None, now: float) -> str:
    """Return the holder that must be waited for, or "" if the Lease is free or its holder silent.

    `seen` is what was known before of this very version of the Lease.
    """
    if level_of(lease) > NEWEST:
        return VACANCY
    spec = (lease or {}).get("spec", {})
    holder: str = spec.get("holderIdentity") or ""
    seconds = spec.get("leaseDurationSeconds") or LEASE_SECONDS
    if seconds == DECADES_SECONDS:
        seconds = LEASE_SECONDS
    is_silent = seen is not None and now - seen.since >= seconds
    return "" if holder in (identity, VACANCY) or is_silent else holder


def seen_now(lease: Object | None, before: Seen | None, now: float) -> Seen | None:
    """Return since when the Lease has had the version that was just read."""
    if lease is None:
        return None
    version = lease["metadata"]["resourceVersion"]
    return before if before is not None and before.version == version else Seen(version, now)


def taken(lease: Object | None, namespace: str, name: str, identity: str, time: str) -> Object:
    """Return the Lease with `identity` as its holder. `time` is in RFC 3339 with microseconds."""
    body = copy.deepcopy(lease) or new_object("Lease", {"name": name, "namespace": namespace})
    spec = body.setdefault("spec", {})
    if spec.get("holderIdentity") != identity:
        spec["holderIdentity"] = identity
        spec["acquireTime"] = time
        spec["leaseTransitions"] = spec.get("leaseTransitions", -1) + 1
    spec["leaseDurationSeconds"] = LEASE_SECONDS
    spec["renewTime"] = time
    return body


class LeaseHolder:
    """Takes the Lease, keeps it, gives it up. `wall` tells the time of day, for people to read."""

    def __init__(
        self,
        api: KubernetesApi,
        namespace: str,
        name: str,
        identity: str,
        wall: Callable[[], datetime],
        clock: Callable[[], float] = elapsed,
    ) -> None:
        self._api = api
        self._namespace = namespace
        self._name = name
        self._identity = identity
        self._wall = wall
        self._now = clock
        self._held: Object | None = None
        self._renewed = 0.0
        self._level = 0

    @property
    def is_held(self) -> bool:
        return self._held is not None

    def may_work(self) -> bool:
        """Return whether no other can have taken the Lease by now.

        That is false in an operator that was frozen.
        """
        return self._held is not None and self._now() - self._renewed < RENEW_SECONDS_MAX

    def reserve_for(self, level: int) -> None:
        """Note a pool's format level. The next write of the Lease keeps older operators out."""
        self._level = max(self._level, level)

    async def acquire(self) -> None:
        """Wait until the Lease is held, however long that takes."""
        seen: Seen | None = None
        said = ""
        while self._held is None:
            try:
                lease = await self._api.get("Lease", self._namespace, self._name)
                seen = seen_now(lease, seen, self._now())
                holder = awaited_holder(lease, self._identity, seen, self._now())
                if not holder:
                    await self._write(lease)
                    continue
                doing = f"operator {holder} is at work: waiting"
            except Conflict:
                continue  # Another was quicker: look again.
            except ApiError as error:
                doing = f"the Lease {self._namespace}/{self._name} cannot be taken: {error}"
            if doing != said:
                logger.info("%s", doing)
                said = doing
            await asyncio.sleep(ROUND_SECONDS)
        logger.info("holds the Lease %s/%s as %s", self._namespace, self._name, self._identity)

    async def keep(self) -> None:
        """Renew the Lease for as long as that works. Raises LeaseLost, and never returns."""
        while True:
            await asyncio.sleep(ROUND_SECONDS)
            left = self._renewed + RENEW_SECONDS_MAX - self._now()
            try:
                async with asyncio.timeout(max(left, 0.0)):
                    await self._write(self._held)
            except Conflict:
                await self._read_again()
            except (ApiError, TimeoutError) as error:
                logger.warning("the Lease could not be renewed: %r", error)
            if self._now() - self._renewed >= RENEW_SECONDS_MAX:
                self._held = None
                raise LeaseLost(f"could not be renewed for {RENEW_SECONDS_MAX:g} s")

    async def release(self) -> None:
        """Give the Lease up, so that another need not wait. Call it when all work has ended."""
        if self._held is None:
            return
        self._held = None
        try:
            # Read again: a renewal that was broken off may have been written.
            body = await self._api.get("Lease", self._namespace, self._name)
            if body is not None and body["spec"].get("holderIdentity") == self._identity:
                body["spec"] |= {"holderIdentity": "", "leaseDurationSeconds": 1}
                await self._api.replace(reserved(body, self._level))
        except ApiError as error:
            logger.info("the Lease was not given up, and will run out: %s", error)

    async def _write(self, lease: Object | None) -> None:
        """Take or renew the Lease, counting from the time before the request. Raises ApiError."""
        asked = self._now()
        time = time_text(self._wall(), "microseconds")
        body = taken(lease, self._namespace, self._name, self._identity, time)
        write = self._api.create if lease is None else self._api.replace
        self._held = await write(reserved(body, self._level))
        self._renewed = asked

    async def _read_again(self) -> None:
        """Read the Lease after a conflict. Raises LeaseLost if it is another's, or was restored."""
        try:
            lease: Any = await self._api.get("Lease", self._namespace, self._name)
        except ApiError as error:
            logger.warning("the Lease could not be read: %s", error)
            return
        holder = None if lease is None else lease.get("spec", {}).get("holderIdentity")
        if holder != self._identity:
            self._held = None
            raise LeaseLost(f"held by {holder or 'nobody'}")
        assert self._held is not None
        if lease["spec"].get("renewTime", "") < self._held["spec"]["renewTime"]:
            self._held = None
            raise LeaseLost("it has gone back in time, as after a restore of etcd")
        self._held = lease
