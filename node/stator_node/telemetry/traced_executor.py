"""The span of a client's request, from the accepted signature to the answer.

Stands before the executor where tracing is on. The servers have asked `sampling.py`, and say in the
`Caller` what came of it. Invariant: of a body, only well-formed names of tables get into a span.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from itertools import islice
from typing import Any, Final

from stator_node.interfaces import Caller, Executor
from stator_node.pending import Pending
from stator_node.telemetry.spans import Tracer, of_database

_TABLE: Final = re.compile(r"(?:arn:[\w:-]{1,100}:table/)?([\w.-]{3,255})", re.ASCII)
_LOOKED_AT_MAX: Final = 100  # A batch or transaction with more is refused.


class TracedExecutor:
    """An `interfaces.Executor`."""

    def __init__(self, executor: Executor, tracer: Tracer) -> None:
        self.operations = executor.operations
        self._executor = executor  # Its `execute` changes with the log level.
        self._tracer = tracer

    def execute(
        self, operation: str, body: dict[str, Any], caller: Caller
    ) -> bytes | Pending[bytes]:
        if caller.trace is None:
            return self._executor.execute(operation, body, caller)
        tables = tables_of(body)
        table = tables[0] if len(tables) == 1 else None
        attributes = of_database(operation, table)
        if tables:
            attributes["aws.dynamodb.table_names"] = tables
        name = f"{operation} {table}" if table else operation
        step = self._tracer.begin(caller.trace, name, attributes)
        try:
            answer = step.run(self._executor.execute, operation, body, caller)
        except Exception as error:
            step.end(error)
            raise
        if isinstance(answer, Pending):
            return step.carry(answer, step.end)
        step.end()
        return answer


def tables_of(body: dict[str, Any]) -> list[str]:
    """The tables that a body names. Nobody has checked it yet."""
    texts = (each for each in _named(body) if isinstance(each, str))
    return sorted({found[1] for text in texts if (found := _TABLE.fullmatch(text))})


def _named(body: dict[str, Any]) -> Iterator[object]:
    yield body.get("TableName")
    if isinstance(batch := body.get("RequestItems"), dict):
        yield from islice(batch, _LOOKED_AT_MAX)
    if isinstance(actions := body.get("TransactItems"), list):
        for action in actions[:_LOOKED_AT_MAX]:
            of_kind = next(iter(action.values()), None) if isinstance(action, dict) else None
            if isinstance(of_kind, dict):
                yield of_kind.get("TableName")
