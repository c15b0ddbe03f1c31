"""Waits at the supervisor for questions about callers, and answers them. Runs in a gateway."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Sequence
from typing import TYPE_CHECKING, Final

import orjson

from stator_core.features.monitoring.callers import history
from stator_core.json_types import Members
from stator_node import periodic
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.operations.caller_counts import CallerCounts
from stator_node.engine.transport.frame_format import Status

if TYPE_CHECKING:
    from stator_node.engine.transport.links import Answer

HOLD_SECONDS: Final = 60.0  # The supervisor answers without a question after so long.
ANSWER_SECONDS_MAX: Final = HOLD_SECONDS + 10.0
RETRY_SECONDS: Final = 1.0

AskSupervisor = Callable[[OperationCode, bytes, float], Awaitable["Answer"]]


async def answer_questions(
    counts: CallerCounts, ask: AskSupervisor, lacks: Sequence[str] = ()
) -> None:
    """Each request also names the safeguards that this gateway `lacks`."""
    standing: Members = {"lacks": lacks} if lacks else {}
    reply: Members = {}
    while True:
        request = orjson.dumps(standing | reply)
        answer = await ask(OperationCode.AWAIT_QUESTION, request, ANSWER_SECONDS_MAX)
        reply = {}
        if answer.status is Status.RESULT:
            if question := orjson.loads(answer.body):
                summary = counts.summary(question["minutes"], question["table"])
                reply = {"number": question["number"], "summary": history.to_json(summary)}
        else:
            await periodic.tick(RETRY_SECONDS)
