"""Answers StatorDescribeLogLevel and StatorUpdateLogLevel, in one process and in a cluster."""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING, Final

import orjson

from stator_core.json_types import Body, Members
from stator_core.requests.members.constraints import Violations
from stator_core.requests.members.shapes import INTEGER, STRING, Structure, check
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.features.log_level.rounds import ANSWER_SECONDS_MAX, state_of
from stator_node.telemetry.log_level import LEVELS, LOG_LEVEL, MINUTES, MINUTES_MAX, RESET, LogLevel

if TYPE_CHECKING:
    from stator_node.engine.cluster_client.view import ClusterView
    from stator_node.interfaces import Clock

SHAPE: Final = Structure("StatorUpdateLogLevelInput", {"Level": STRING, "Minutes": INTEGER})
ROUND_SECONDS_MAX: Final = 2.0
LOOK_SECONDS: Final = 0.2
SILENT: Final = "it does not answer"

Change = tuple[str, int]  # a level, and for how many seconds


def change_of(body: Body) -> Change:
    """Read StatorUpdateLogLevel's members. Raises DynamoDBError."""
    check(body, SHAPE)
    level, minutes, violations = body.get("Level"), body.get("Minutes"), Violations()
    violations.require("level", level)
    violations.enum("level", level, (*LEVELS, RESET))
    violations.range("minutes", minutes, 1, MINUTES_MAX)
    violations.raise_any()
    return body["Level"], 60 * (minutes or MINUTES)


class LogLevels:
    """The control role's part of a round. One process has no `view`."""

    def __init__(self, clock: Clock, view: ClusterView | None, level: LogLevel = LOG_LEVEL) -> None:
        self._clock, self._view, self._level = clock, view, level
        self._round = 0

    async def ask_all(self, change: Change | None) -> bytes:
        """Make the change, if there is one, and return every process's level."""
        number, override = self._next_round(), None
        if change is not None:
            self._level.override(number, *change)
            override = {"number": number, "level": change[0], "seconds": change[1]}
        name = "local" if self._view is None else self._view.links.hello.sender_id
        states, missing = {name: state_of(name, self._level)}, list[Members]()
        if self._view is not None:
            body = orjson.dumps({"round": number, "override": override})
            missing = await self._collect(self._view, body, states)
        processes = sorted(states.values(), key=lambda each: (each["Host"], each["Name"]))
        return orjson.dumps({"Processes": processes, "NotReached": missing})

    def _next_round(self) -> int:
        """The time orders the rounds after all nodes have restarted, and the reports otherwise."""
        nodes = () if self._view is None else self._view.nodes.values()
        reported = [node.report.log_round.round for node in nodes if node.report.log_round]
        self._round = max(self._round, *reported, int(self._clock.now() * 1000)) + 1
        return self._round

    async def _collect(
        self, view: ClusterView, body: bytes, states: dict[str, Members]
    ) -> list[Members]:
        """Add to `states` until all have answered or the time is up. Return who is missing."""
        nodes, linked = list(view.nodes.values()), set[str]()
        heard = {each.node_id for each in nodes if each.has_reported}
        until = self._clock.monotonic() + ROUND_SECONDS_MAX

        async def ask(node_id: str) -> None:
            answer = await view.ask(node_id, OperationCode.LOG_LEVEL, body, ANSWER_SECONDS_MAX)
            if answer is not None:
                states.update((each["Name"], each) for each in answer["states"])
                linked.update(answer["linked"])

        while True:
            await asyncio.gather(*map(ask, sorted(heard)))
            if heard | linked <= states.keys() or self._clock.monotonic() >= until:
                break
            await asyncio.sleep(LOOK_SECONDS)
        missing = [
            {"Name": each.node_id, "Host": each.pod, "Reason": SILENT}
            for each in nodes
            if each.node_id not in states
        ]
        others = sorted(linked - states.keys())
        return missing + [{"Name": name, "Reason": SILENT} for name in others]
