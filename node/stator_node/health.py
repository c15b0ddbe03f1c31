"""How a pod is: its phase, its problems and its metrics. `api/http/health_server.py` tells it.

Invariants: a pod that drains serves again only after it was fenced, if it does not end; a storage
pod that has caught up is ready however far it lags later.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable, Coroutine
from enum import Enum
from itertools import chain
from typing import Any

import orjson

from stator_core.json_types import Members
from stator_core.problems import Cause, Problem, family, to_json
from stator_node.problems import Problems
from stator_node.telemetry.metrics import Collect, Metrics

logger = logging.getLogger(__name__)


class Phase(Enum):
    """How far a pod has come."""

    STARTING = "starting"
    CATCHING_UP = "catching up"
    SERVING = "serving"
    DRAINING = "draining"
    FENCED = "fenced"


class Health:
    """The phase of a pod, and what draining it means."""

    def __init__(
        self,
        metrics: Metrics | None = None,
        problems: Problems | None = None,
        of_loop: Collect = tuple,
    ) -> None:
        self.metrics = metrics or Metrics()
        self.problems = problems or Problems()  # of the process
        self._of_loop = of_loop  # the metrics of the process' event loop
        self.unready_with: frozenset[Cause] = frozenset()
        self.volume: Callable[[], Members] | None = None  # whose data a storage node has
        self.phase = Phase.STARTING
        self._hand_over: Callable[[], Coroutine[Any, Any, None]] | None = None
        self._draining: asyncio.Future[None] | None = None

    def serves(
        self,
        hand_over: Callable[[], Coroutine[Any, Any, None]] | None,
        figures: Collect | None = None,
    ) -> None:
        """The pod has begun to serve; `hand_over` transfers what it leads, and returns then.

        `figures`: what it can report of itself in numbers.
        """
        self.catches_up(hand_over, figures)
        self.has_caught_up()

    def catches_up(
        self,
        hand_over: Callable[[], Coroutine[Any, Any, None]] | None,
        figures: Collect | None = None,
    ) -> None:
        """Like `serves`, but the pod may lack earlier writes, so it is not ready yet."""
        assert self.phase not in (Phase.CATCHING_UP, Phase.SERVING)
        self.phase = Phase.CATCHING_UP
        self._hand_over, self._draining = hand_over, None
        self.metrics.tell(
            figures and (lambda: chain((family(self.problems), *self._of_loop()), figures()))
        )

    def has_caught_up(self) -> None:
        """The pod lacks nothing any more; one that drains or ends by now goes on to do so."""
        if self.phase is Phase.CATCHING_UP:
            self.phase = Phase.SERVING

    def falls_behind(self) -> None:
        """The pod could not do its work now: it is not ready until it has caught up again."""
        if self.phase is Phase.SERVING:
            self.phase = Phase.CATCHING_UP

    def ends(self) -> None:
        """The pod is ending: it is ready no more."""
        self.phase = Phase.DRAINING
        self.metrics.end()

    def fences(self) -> None:
        """The pod is kept out: it has started, leads nothing, and serves nothing."""
        self.phase = Phase.FENCED
        self._hand_over = self.volume = None
        self.metrics.tell(None)

    async def drain(self) -> None:
        """Be ready no more, and hand over. Who asks again waits for the same."""
        if self._hand_over is None:
            return  # Nothing was begun, so nothing is led.
        if self._draining is None:
            self.phase = Phase.DRAINING
            logger.info("draining: what this pod leads is handed over")
            self._draining = asyncio.ensure_future(self._hand_over())
        # Who asks may hang up; what was begun is ended all the same.
        await asyncio.shield(self._draining)

    def answer(self, path: str) -> tuple[int, str]:
        """Status and text for a probe."""
        if path == "/ready" and (why := self._why_unready()):
            return 503, why
        if path == "/v1/problems":
            return 200, orjson.dumps({"problems": to_json(self._unready_problems())}).decode()
        if path == "/v1/node" and self.volume is not None:
            told = self.volume() | {"problems": to_json(self.problems)}
            return 200, orjson.dumps(told).decode()
        is_so = {
            "/started": self.phase is not Phase.STARTING,
            "/alive": True,
            "/ready": self.phase is Phase.SERVING,
        }
        if path not in is_so:
            return 404, "not found"
        return (200 if is_so[path] else 503), self.phase.value

    def _why_unready(self) -> str:
        return "; ".join(f"{each.cause.value}: {each.detail}" for each in self._unready_problems())

    def _unready_problems(self) -> list[Problem]:
        return [each for each in self.problems if each.cause in self.unready_with]
