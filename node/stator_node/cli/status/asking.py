"""Asks for all parts of the status at once, and says of each missing answer why it is missing.

Invariant: it returns by its deadline, even if a name is never resolved or an answer never ends.
"""

from __future__ import annotations

import threading
import time
from collections.abc import Callable, Mapping
from functools import partial
from typing import Final

from stator_core.json_types import Json
from stator_node.cli.endpoint import Call, Refused, Unanswered
from stator_node.cli.status.findings import PARTS, Missing
from stator_node.cli.triggers.actions import all_triggers

ANSWER_SECONDS: Final = 5.0
DENIALS: Final = (
    *("AccessDeniedException", "UnrecognizedClientException", "InvalidSignatureException"),
    *("ExpiredTokenException", "IncompleteSignatureException"),
)


def ask_all(
    call: Call, is_up: Callable[[], bool], seconds: float = ANSWER_SECONDS
) -> dict[str, Json | Missing]:
    """`is_up` says whether the gateway itself answers. Then a silence is its supervisor's."""
    questions = {name: partial(_ask, call, part.operation) for name, part in PARTS.items()}
    answers = _within(seconds, questions)
    late = Unanswered(f"no answer within {seconds:g} seconds")
    is_reached = not all(isinstance(answers.get(name, late), Unanswered) for name in PARTS)
    is_reached = is_reached or _within(seconds / 5, {"up": is_up}).get("up", False)
    return {
        name: _missing(answer, is_reached=is_reached) if isinstance(answer, Refused) else answer
        for name in PARTS
        for answer in (answers.get(name, late),)
    }


def _ask(call: Call, operation: str) -> Json | Refused:
    try:
        if operation == "StatorListTriggers":
            return {"Triggers": all_triggers(call)}
        return call(operation, {"Review": True} if operation == "StatorDescribePool" else {})
    except Refused as error:
        if (operation, error.error_name) == ("StatorDescribeReplication", "ValidationException"):
            return {"Tables": []}  # This is how a server without Regions answers.
        return error
    except KeyError, TypeError, AttributeError:
        return {}  # `judge` reports that this is no answer of Stator's.


def _missing(error: Refused, *, is_reached: bool) -> Missing:
    if isinstance(error, Unanswered):
        return Missing("SupervisorSilent" if is_reached else "Unreachable", str(error))
    return Missing("Denied" if error.error_name in DENIALS else "Refused", str(error))


def _within[T](seconds: float, jobs: Mapping[str, Callable[[], T]]) -> dict[str, T]:
    """Return the results that come in time. The threads are daemons, so they delay no exit."""
    results: dict[str, T] = {}

    def run(name: str) -> None:
        results[name] = jobs[name]()

    deadline = time.monotonic() + seconds
    threads = [threading.Thread(target=run, args=(name,), daemon=True) for name in jobs]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join(max(0.0, deadline - time.monotonic()))
    return dict(results)
