"""The parts of a round that storage nodes, gateways and supervisors play.

    to a node, from the control role   {"round", "override": {"number", "level", "seconds"} or null}
    to a node, from another process    {"round", "state"}
    a node's answer                    {"states": [...], "linked": [names of processes]}
    in a node's report                 {"round", "override": {"number", "level", "ends"} or null}

`ends` counts like the report's `life`, so no two clocks need to agree. Numbers only grow, and a
state that answers a round answers all earlier ones too.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING, Final

import orjson

from stator_core.json_types import Members
from stator_node import machine
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.transport.frame_format import Hello, Status
from stator_node.telemetry.log_level import LOG_LEVEL, LogLevel

if TYPE_CHECKING:
    from stator_node.engine.cluster_client.reports import NodeView
    from stator_node.engine.cluster_client.view import ClusterView
    from stator_node.engine.transport.server import Request

ANSWER_SECONDS_MAX: Final = 1.0


def state_of(name: str, level: LogLevel) -> Members:
    """Return this process's entry in the answer to a client."""
    state: Members = {"Name": name, "Host": machine.host_name()}
    state |= {"Level": level.level, "OwnLevel": level.own}
    seconds = level.seconds_left()
    return state if seconds is None else state | {"SecondsLeft": round(seconds)}


class NodeRounds:
    """A storage node's part. `life` returns the milliseconds since its start."""

    def __init__(
        self,
        name: str,
        life: Callable[[], int],
        hellos: Callable[[], list[Hello]],
        level: LogLevel = LOG_LEVEL,
    ) -> None:
        self._name, self._life, self._hellos, self._level = name, life, hellos, level
        self._round = 0
        self._override: Members | None = None
        self._states: dict[str, tuple[int, Members]] = {}  # of linked processes, with their rounds

    def report(self) -> Members | None:
        return {"round": self._round, "override": self._override} if self._round else None

    def receive(self, request: Request) -> None:
        """Answer `OperationCode.LOG_LEVEL`."""
        asked = orjson.loads(request.body)
        if "state" in asked:
            self._states[asked["state"]["Name"]] = asked["round"], asked["state"]
            self._keep_linked()
            request.answer(Status.RESULT, b"{}")
            return
        self._round = max(self._round, asked["round"])
        if asked["override"] is not None:
            self._take(**asked["override"])
        linked = self._keep_linked()
        states = [state for number, state in self._states.values() if number >= asked["round"]]
        answer = {"states": [state_of(self._name, self._level), *states], "linked": sorted(linked)}
        request.answer(Status.RESULT, orjson.dumps(answer))

    def _take(self, number: int, level: str, seconds: float) -> None:
        if self._override is None or number > self._override["number"]:
            ends = self._life() + round(seconds * 1000)
            self._override = {"number": number, "level": level, "ends": ends}
            self._level.override(number, level, seconds)

    def _keep_linked(self) -> set[str]:
        """Forget the processes that have left, and return the others. A seed's probe is none."""
        linked = {
            each.sender_id
            for each in self._hellos()
            if each.role != "node" and each.receiver_id is not None
        }
        self._states = {name: each for name, each in self._states.items() if name in linked}
        return linked


def follow_rounds(view: ClusterView, level: LogLevel = LOG_LEVEL) -> None:
    """Have a gateway or supervisor obey and answer each round that a node reports."""

    def answer(node: NodeView) -> None:
        reported = node.report.log_round
        assert reported is not None
        if (override := reported.override) is not None:
            seconds = (override.ends - node.report.life) / 1000
            level.override(override.number, override.level, seconds)
        state = state_of(view.links.hello.sender_id, level)
        body = orjson.dumps({"round": reported.round, "state": state})
        view.links.request(node.node_id, 0, OperationCode.LOG_LEVEL, 0, body, ANSWER_SECONDS_MAX)

    view.on_log_round = answer
