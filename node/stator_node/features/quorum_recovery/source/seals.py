"""Stores a node's recoveries, and keeps their sources stopped.

    sources   in the family "meta", with a checksum: {"version": 1, "recoveries": [Recovery, …]}

The record lies beside the data, so it needs no leader, no majority and no table's key.
"""

from __future__ import annotations

import asyncio
import logging
from typing import Final

import orjson

from stator_core import records
from stator_core.engine.partitions.state import PartitionState
from stator_core.features.quorum_recovery import recovery
from stator_core.features.quorum_recovery.recovery import Recovery, Scope, Seal
from stator_core.features.quorum_recovery.survey import recoveries_of
from stator_core.model.evidence.replicas import copy_accepted
from stator_core.model.formats import log_format
from stator_core.problems import Cause
from stator_node.engine.replicas.replica_host import ReplicaHost

logger = logging.getLogger(__name__)

VERSION: Final = 1
SOURCES_KEY: Final = b"sources"


class RecoverySeals:
    def __init__(self, host: ReplicaHost) -> None:
        """Make it before the host starts. Raises log_format.LogDamaged."""
        self._host = host
        self._storing = asyncio.Lock()
        self.recoveries: dict[str, Recovery] = {}
        self._changed = asyncio.Event()
        if (stored := host.store.get_from("meta", SOURCES_KEY)) is not None:
            members = orjson.loads(log_format.without_checksum(SOURCES_KEY, stored))
            self.recoveries = {each.plan_id: each for each in recoveries_of(members["recoveries"])}
        host.is_source = self.holds
        self._report_problem()

    def holds(self, state: PartitionState | None) -> bool:
        return any(stored.holds(state) for stored in self.recoveries.values())

    def volume_seal(self) -> tuple[str, bool]:
        """Return the plan that has sealed the whole volume, if any, and whether it is accepted."""
        last = self._of_volume()
        return ("", False) if last is None else (last.plan_id, last.seal is Seal.ACCEPTED)

    def _of_volume(self) -> Recovery | None:
        whole = [stored for stored in self.recoveries.values() if stored.holds(None)]
        return whole[-1] if whole else None

    def open_ids(self) -> list[str]:
        return [stored.plan_id for stored in self.recoveries.values() if not stored.has_ended]

    async def store(self, told: Recovery, *, is_decided: bool = False) -> Recovery:
        """Return the recovery as it is durable here. Raises ValueError, StorageFailed."""
        if told.incarnation != self._host.links.hello.incarnation.name:
            raise ValueError("it belongs to another incarnation")
        async with self._storing:
            before = self.recoveries.get(told.plan_id)
            after = recovery.advanced(before, told, is_decided=is_decided)
            if after != before:
                await self._change(before, after)
                self._changed.set()
                self._changed.clear()
            return after

    async def next_change(self) -> None:
        await self._changed.wait()

    async def note_successor(self, successor: str) -> None:
        """Seal a node that has returned, because another incarnation serves in its pool's place."""
        if not self.holds(None):
            own, now = self._host.links.hello.incarnation.name, self._host.clock.now()
            plan_id = recovery.plan_id_of(successor)
            final = Recovery(plan_id, Scope.POOL, own, now, seal=Seal.FINAL, successor=successor)
            await self.store(final, is_decided=True)

    async def _change(self, before: Recovery | None, after: Recovery) -> None:
        host = self._host
        if before is None or before.seal is not after.seal:
            said = "recovery %s, which %s has confirmed, is %s here"
            logger.warning(
                said, after.plan_id, after.confirmed_by or "somebody", after.seal.lower()
            )
        sources = [hosted for hosted in host.partitions.values() if self.holds(hosted.state)]
        kept = recovery.without_oldest((self.recoveries | {after.plan_id: after}).values())
        self.recoveries = {stored.plan_id: stored for stored in kept}
        host.stop_sources()
        released = [hosted for hosted in sources if not self.holds(hosted.state)]
        for hosted in released if after.seal is Seal.ACCEPTED else ():
            evidence = copy_accepted(hosted.partition_id, hosted.replica_id)
            host.lifecycle.destroy(evidence, lambda: None)
        content = {"version": VERSION, "recoveries": [records.to_json(each) for each in kept]}
        stored = log_format.with_checksum(SOURCES_KEY, orjson.dumps(content))
        host.sync.append([("meta", SOURCES_KEY, stored)], lambda: None)
        await host.sync.durable()
        for hosted in released:
            if host.partitions.get(hosted.partition_id) is hosted:
                host.restart(hosted)
        self._report_problem()

    def _report_problem(self) -> None:
        if (last := self._of_volume()) is None:
            self._host.problems.clear(Cause.VOLUME_SEALED)
            return
        is_accepted = last.seal is Seal.ACCEPTED
        then = "It can be removed." if is_accepted else "Keep it until the result is accepted."
        detail = f"recovery {last.plan_id} has sealed this volume, so it serves nothing. {then}"
        self._host.problems.set(Cause.VOLUME_SEALED, detail)
