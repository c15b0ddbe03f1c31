"""The health address of a Region, for load balancers. The core's `region_health.py` has the rules.

    GET /_stator/region     200 "Serving", or 503 with a line for each reason

A gateway looks once a second while somebody asks, and answers from its last look. Only the first
question waits for one. No supervisor takes part, here or in another Region.

While a Region fails, is filled or is full, it also asks a gateway of each other Region:

    asked     {"health": true}
    answered  {"can_serve": BOOL, "backlog": [SECONDS, CHANGES] that wait for who asks}
"""

from __future__ import annotations

import asyncio
import logging
import math
from collections import defaultdict
from collections.abc import Callable, Iterator
from contextlib import suppress
from dataclasses import replace
from typing import Final

from stator_core.engine.partitions.map import PartitionMap
from stator_core.errors import DynamoDBError
from stator_core.features.global_tables import region_health as rules
from stator_core.features.global_tables.region_health import Backlog, Fault, Reason, Verdict
from stator_core.json_types import Members
from stator_core.model.replicas.agreement import Agreement, State
from stator_core.model.tables.table import Table
from stator_node import periodic
from stator_node.api.http.response import TEXT_TYPE, Answer
from stator_node.engine.cluster_client.view import ClusterView
from stator_node.features.global_tables.membership.context import UNREADABLE, Ask, peer_of
from stator_node.features.global_tables.replication.progress import ReplicationInterface, link_state
from stator_node.interfaces import Clock
from stator_node.pending import Pending, Tasks
from stator_node.problems import Problems
from stator_node.roles.gateway import KnownTables

logger = logging.getLogger(__name__)

PATH: Final = b"/_stator/region"
QUESTION: Final = "health"
LOOK_SECONDS: Final = 1.0
ANSWER_SECONDS: Final = 2.0  # of another Region, or of a strong table's log
UNASKED_SECONDS: Final = 30.0  # Then the looks end, and the Region counts as without clients.
LOGGED_MAX: Final = 5
_NO_STORE: Final = b"Cache-Control: no-store\r\n"

Replicas = list[tuple[Table, Agreement]]
StorageFaults = Callable[[list[Table]], Iterator[Fault]]  # of what stores these tables


class RegionHealth:
    def __init__(
        self,
        known: KnownTables,
        storage_faults: StorageFaults,
        items: ReplicationInterface,
        ask: Ask,
        clock: Clock,
    ) -> None:
        self._known = known
        self._storage_faults = storage_faults
        self._items = items
        self._ask = ask
        self._clock = clock
        self._watching, self._waiting = Tasks(), Tasks()  # the looks, and the first questions
        self._asked_at = -math.inf
        self._verdict = Verdict()
        self._has_looked = asyncio.Event()

    def answer(self, method: bytes, _body: bytes | bytearray) -> Answer | Pending[Answer]:
        """Answer a request for the health address, as an `ExtraEndpoint`."""
        if method not in (b"GET", b"HEAD"):
            return Answer(405, b"", b"", b"Allow: GET, HEAD\r\n")
        before, self._asked_at = self._asked_at, self._clock.monotonic()
        if self._asked_at - before > UNASKED_SECONDS:
            self.stop()
            self._verdict = Verdict()
            self._has_looked.clear()
            self._watching.start(periodic.restarting(self._watch))
        if self._has_looked.is_set():
            return self._shown(method)
        return self._waiting.start(self._shown_after_look(method))

    async def _shown_after_look(self, method: bytes) -> Answer:
        await self._has_looked.wait()
        return self._shown(method)

    def stop(self) -> None:
        self._watching.cancel()

    async def tell(self, region: str) -> Members:
        """Answer the `QUESTION` of another Region."""
        replicas = self._replicas()
        backlogs, of_logs = await asyncio.gather(
            self._backlogs(replicas, [region]), self._faults_of_logs(replicas)
        )
        filling = rules.of_filling(table for table, _ in replicas)
        can_serve = not (any(self._own_faults(replicas)) or filling or of_logs)
        return {"can_serve": can_serve, "backlog": list(backlogs[region])}

    def _shown(self, method: bytes) -> Answer:
        passes = self._verdict.passes
        text = "Serving" if passes else "\n".join(each.value for each in self._verdict.reasons)
        answer = Answer(200 if passes else 503, f"{text}\n".encode(), TEXT_TYPE, _NO_STORE)
        return replace(answer, send_body=method == b"GET")

    async def _watch(self) -> None:
        while self._clock.monotonic() - self._asked_at <= UNASKED_SECONDS:
            await self._look(self._verdict)
            self._has_looked.set()
            await asyncio.sleep(LOOK_SECONDS)

    async def _look(self, verdict: Verdict) -> None:
        try:
            faults = await self._faults(has_clients=verdict.passes)
        except Exception:  # An old verdict must not be repeated for ever.
            logger.exception("the Region's health could not be judged")
            faults = [Fault(Reason.UNKNOWN, "this gateway")]
        before = verdict.reasons
        verdict.take(faults, self._clock.monotonic())
        if verdict.lasting and verdict.reasons != before:
            named = (
                f"{each.reason.value} ({each.subject})" for each in verdict.lasting[:LOGGED_MAX]
            )
            logger.warning("this Region should get no clients. %s", "; ".join(named))
        elif before and verdict.passes:
            logger.info("this Region may get clients again")

    async def _faults(self, *, has_clients: bool) -> list[Fault]:
        replicas = self._replicas()
        own = list(self._own_faults(replicas))
        full = [each for each in own if each.reason is Reason.DISK_FULL]
        beside_others, of_logs = await asyncio.gather(
            self._faults_beside_others(replicas, full, has_clients=has_clients),
            self._faults_of_logs(replicas),
        )
        return [
            *(each for each in own if each.reason is not Reason.DISK_FULL),
            *beside_others,
            *of_logs,
        ]

    def _replicas(self) -> Replicas:
        """Return the replicas that clients use or will use, so no witness and none that leaves."""
        found = ((each, Agreement.of(each)) for each in self._known.tables.values())
        return [
            (table, agreement)
            for table, agreement in found
            if agreement and agreement.me.state <= State.ACTIVE and not table.is_witness
        ]

    def _own_faults(self, replicas: Replicas) -> Iterator[Fault]:
        """Yield the faults that this process knows of without asking anybody."""
        for table, agreement in replicas:
            if agreement.me.region in rules.evacuated_regions(table, agreement):
                yield Fault(Reason.EVACUATED, agreement.me.region)
        yield from rules.of_parted(self._known.tables.values(), has_replicas=bool(replicas))
        served = [table for table, _ in replicas if table.is_served]
        if not served:
            yield from rules.of_filling(table for table, _ in replicas)
        yield from self._storage_faults(served)

    async def _faults_of_logs(self, replicas: Replicas) -> list[Fault]:
        strong = [table for table, it in replicas if table.strong and it.me.state is State.ACTIVE]
        led = await asyncio.gather(*map(self._has_leader, strong))
        leaderless = {table.name for table, is_led in zip(strong, led, strict=True) if not is_led}
        return rules.of_quorums((table for table, _ in replicas), leaderless)

    async def _has_leader(self, table: Table) -> bool:
        with suppress(DynamoDBError, TimeoutError):
            async with asyncio.timeout(ANSWER_SECONDS):
                return (await self._items.region_logs.state(table)).leader is not None
        return False

    async def _faults_beside_others(
        self, replicas: Replicas, full: list[Fault], *, has_clients: bool
    ) -> list[Fault]:
        """Return the faults that count only because another Region can do better."""
        faults = rules.of_filling(table for table, _ in replicas) + full
        if has_clients and not faults:
            return []
        peers = [it for table, _ in replicas if table.replication for it in table.replication.peers]
        endpoints = {each.region: each.endpoint for each in peers if not each.is_paused}
        owed, answers = await asyncio.gather(
            self._backlogs(replicas, list(endpoints)),
            asyncio.gather(*(self._lacked(*each) for each in endpoints.items())),
        )
        serving = {
            it: lacked for it, lacked in zip(endpoints, answers, strict=True) if lacked is not None
        }
        behind = [
            Fault(Reason.BEHIND, f"Region {region}")
            for region, lacked in serving.items()
            if not has_clients and rules.is_behind(lacked, owed[region])
        ]
        return faults + behind if serving else []

    async def _lacked(self, region: str, endpoint: str) -> Backlog | None:
        """Return what waits in a Region for this one, or None if that is unavailable or unfit."""
        with suppress(DynamoDBError, TimeoutError, *UNREADABLE):
            async with asyncio.timeout(ANSWER_SECONDS):
                answer = await self._ask(region, endpoint, {QUESTION: True})
            seconds, changes = answer["backlog"]
            if answer["can_serve"]:
                return Backlog(float(seconds), int(changes))
        return None

    async def _backlogs(self, replicas: Replicas, regions: list[str]) -> dict[str, Backlog]:
        """Return what waits here for each Region, over all tables whose link is not paused."""
        reports, backlogs = defaultdict(list), dict.fromkeys(regions, Backlog())
        for each in await self._items.progress() if regions else ():
            reports[each.identifier].append(each)
        for table, agreement in replicas:
            for region in regions:
                peer, member = peer_of(table, region), agreement.in_region(region)
                if peer and member and not peer.is_paused:
                    link = link_state(reports[table.identifier], table, peer)
                    waiting = Backlog(link.lag_seconds, link.pending)
                    seconds, changes = rules.backlog(agreement, member, waiting, self._clock.now())
                    total = backlogs[region]
                    backlogs[region] = Backlog(max(total.seconds, seconds), total.changes + changes)
        return backlogs


def faults_of_process(problems: Problems, _tables: list[Table]) -> Iterator[Fault]:
    if reason := rules.of_disk(each.cause for each in problems):
        yield Fault(reason, "this process")


def faults_of_cluster(view: ClusterView, tables: list[Table]) -> Iterator[Fault]:
    heard = {it.node_id: rules.of_disk(each.cause for each in it.problems) for it in view.fresh()}
    if not heard or not (tables or view.catalog):  # Then it cannot tell which replicas it has.
        yield Fault(Reason.STORAGE_UNREACHABLE, "this gateway")
        return
    for table in tables:
        indexes = (each.identifier for each in table.global_indexes if each.status == "ACTIVE")
        for identifier in (table.identifier, *indexes):
            led = {each.descriptor.partition_id for each in view.leaders_of(identifier)}
            known = view.maps.get(identifier) or PartitionMap(identifier)
            for gap in known.gaps():
                yield Fault(Reason.NO_LEADER, f"table {table.name}, from hash {gap.start:x}")
            for each in known.partitions:
                if reason := rules.of_partition(each, led, heard):
                    yield Fault(reason, f"table {table.name}, partition {each.partition_id}")
