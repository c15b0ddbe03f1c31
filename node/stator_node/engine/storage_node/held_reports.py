"""Holds back a report that has no news, for as long as its asker allows.

In a large pool every gateway asks every pod. So gateways ask to be answered when a leader, a range,
a table, a problem or the supervisor has changed, or else after some seconds. So do supervisors that
stand by or have nothing to do. A pool then sends few reports, however busy its partitions are, and
news is no later than with frequent polling.
Invariant: each request is answered once, at most LOOK_SECONDS after its deadline.

Reports are not held for longer, because a gateway would notice a lost one later, and remember older
marks of the volumes. A standby gets the figures too, or it would begin with old sizes.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Final, NamedTuple

from stator_core.json_types import Members
from stator_node import periodic
from stator_node.engine.cluster_client.view import HELD_SECONDS_MAX, POLL_SECONDS
from stator_node.engine.replicas.replica_host import ReplicaHost
from stator_node.engine.storage_node.replica_reports import UNASKED_SECONDS, ReplicaReports, Version

LOOK_SECONDS: Final = POLL_SECONDS


class Held(NamedTuple):
    known: Version
    until: float  # monotonic
    answer: Callable[[], None]
    with_figures: bool


class HeldReports:
    """The requests that wait at one pod."""

    def __init__(
        self, host: ReplicaHost, reports: ReplicaReports, pod_news: Callable[[], Members]
    ) -> None:
        """`pod_news` returns those members of the pod whose changes are news."""
        self._pod_news = pod_news
        self._host = host
        self._reports = reports
        self._held: list[Held] = []
        self._is_looking = False
        host.problems.listen(self._problems_changed)

    def hold(
        self, known: Version, seconds: float, answer: Callable[[], None], *, with_figures: bool
    ) -> None:
        """Call `answer` when there is news since version `known`, or after `seconds`."""
        if self._reports.has_news(known):
            answer()
            return
        if not self._is_looking:
            self._is_looking = True
            self._host.loop.call_later(periodic.seconds_to_tick(LOOK_SECONDS), self._answer_some)
        until = self._host.clock.monotonic() + min(seconds, HELD_SECONDS_MAX)
        self._held.append(Held(known, until, answer, with_figures))

    def _problems_changed(self) -> None:
        self._reports.note_news()
        held, self._held = self._held, []
        for each in held:
            self._host.loop.call_soon(each.answer)

    @periodic.timer
    def _answer_some(self) -> None:
        held, self._held = self._held, []
        if self._reports.is_behind:
            self._reports.look_unless_within(LOOK_SECONDS / 2)
        else:
            self._reports.look_for_news()
        self._reports.note_pod(self._pod_news(), is_whole=False)
        now = self._host.clock.monotonic()
        for each in held:
            if each.until <= now or self._host.is_ending or self._reports.has_news(each.known):
                age = LOOK_SECONDS / 2 if each.with_figures else UNASKED_SECONDS
                self._reports.look_unless_within(age)
                each.answer()
            else:
                self._held.append(each)
        self._is_looking = bool(self._held)
        if self._held:
            latest = min(each.until for each in self._held) + LOOK_SECONDS / 2 - now
            seconds = min(periodic.seconds_to_tick(LOOK_SECONDS), latest)
            self._host.loop.call_later(seconds, self._answer_some)
