"""Makes the `Review` of StatorDescribePool: what `stator status` shows besides the present state.

Invariant: it asks no other process, so a silent gateway or node does not delay it.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterable
from contextlib import suppress
from typing import TYPE_CHECKING, Final

import orjson

from stator_core.engine.scheduling import WorkClass
from stator_core.features.monitoring import last_hour
from stator_core.features.monitoring.cloudwatch.history_format import metric_prefix
from stator_core.features.monitoring.last_hour import FAILURES, INCIDENT, MINUTE, SERVED, Minutes
from stator_core.features.monitoring.safeguards import Safeguard, lacking_in_storage
from stator_core.json_types import Members
from stator_node.engine.object_store.settings import beside
from stator_node.features.monitoring.usage.history import SLICE, History
from stator_node.interfaces import ApiOperation, Caller, StorageFailed
from stator_node.pending import Pending, Tasks, answer_to
from stator_node.scheduler import running_scheduler

if TYPE_CHECKING:
    from stator_node.roles.control import ControlRole

LISTED_MAX: Final = 50  # failures, and incidents


class Review:
    """`describe` answers the rest of the operation, and checks its request."""

    def __init__(
        self,
        role: ControlRole,
        describe: ApiOperation,
        history: History,
        gateways_lack: Callable[[], Iterable[str]],
    ) -> None:
        self._role = role
        self._describe = describe
        self._history = history
        self._gateways_lack = gateways_lack
        self._tasks = Tasks()

    def describe_pool(self, body: Members, caller: Caller) -> bytes | Pending[bytes]:
        described = self._describe(body, caller)
        return self._tasks.start(self._added_to(described)) if body.get("Review") else described

    async def _added_to(self, described: bytes | Pending[bytes]) -> bytes:
        pool = orjson.loads(await answer_to(described))
        review: Members = {"Lacks": self._lacks(), "Failures": [], "Incidents": []}
        with suppress(StorageFailed):  # The present state is wanted most when a disk fails.
            now = self._role.clock.now()
            review["Failures"] = await self._failures(now)
            review["Incidents"] = await self._incidents(now)
        return orjson.dumps(pool | {"Review": review})

    async def _failures(self, now: float) -> list[Members]:
        failed = [
            (name, _requests(dimensions), minutes)
            for metric, name in FAILURES.items()
            for dimensions, minutes in await self._read(metric, last_hour.hour_start(now), now)
        ]
        served = await self._served(now) if failed else Counter()
        found = [
            last_hour.failure(name, where, minutes, served[where], now)
            for name, where, minutes in failed
        ]
        found.sort(key=lambda row: (not row["IsProblem"], row["SecondsAgo"], -row["Count"]))
        return found[:LISTED_MAX]

    async def _served(self, now: float) -> Counter[str]:
        """Count the recent successes by `_requests`, and all together under the empty name."""
        served = Counter[str]()
        for dimensions, minutes in await self._read(SERVED, last_hour.recent_start(now), now):
            served[_requests(dimensions)] += last_hour.number_in(minutes)
        served[""] = served.total()
        return served

    async def _incidents(self, now: float) -> list[Members]:
        found = [
            last_hour.incident(dimensions["Name"], dimensions["Where"], minutes, now)
            for dimensions, minutes in await self._read(INCIDENT, last_hour.hour_start(now), now)
        ]
        return sorted(found, key=lambda row: row["SecondsAgo"])[:LISTED_MAX]

    async def _read(
        self, metric: str, start: int, now: float
    ) -> list[tuple[dict[str, str], Minutes]]:
        """Return the dimensions and minutes of each series of a metric that has any."""
        listed = [series async for _, series in self._history.listed(start, metric_prefix(metric))]
        found: list[tuple[dict[str, str], Minutes]] = []
        for number, series in enumerate(listed, 1):
            if minutes := self._history.minutes(series, start, now + MINUTE):
                found.append((dict(series.dimensions), minutes))
            if number % SLICE == 0:
                await running_scheduler().next_slice(WorkClass.PAGES)
        return found

    def _lacks(self) -> list[Safeguard]:
        role, settings = self._role, self._role.settings
        beside_data = beside(settings.folder).archive  # It is lost with the data.
        of_storage = lacking_in_storage(
            [(node.zone, node.pod or node.node_id) for node in role.view.nodes.values()],
            has_archive=settings.store is not None and settings.store.archive != beside_data,
            encrypts=role.life.keys.encrypts,
        )
        lacking = {*of_storage, *self._gateways_lack()}
        return [safeguard for safeguard in Safeguard if safeguard in lacking]


def _requests(dimensions: dict[str, str]) -> str:
    """A gateway sheds requests unread, so their series has no dimensions."""
    return f"{dimensions['Operation']} on {dimensions['TableName']}" if dimensions else ""
