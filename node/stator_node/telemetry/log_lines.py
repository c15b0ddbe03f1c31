"""Log lines that are written for a traced request end with its `trace_id` and `span_id`."""

from __future__ import annotations

import logging

from stator_node.printing import LOG_FORMAT
from stator_node.telemetry import spans


class WithTraceIds(logging.Formatter):
    """The ids stand in the line itself, before a traceback."""

    def __init__(self) -> None:
        super().__init__(LOG_FORMAT)

    def formatMessage(self, record: logging.LogRecord) -> str:  # noqa: N802  # logging's name
        line = super().formatMessage(record)
        ids = spans.ended_by(record.exc_info[1]) if record.exc_info else None
        if ids is None and (step := spans.current()) is not None:
            ids = step.as_parent
        if ids is None:
            return line
        return f"{line} trace_id={ids.trace_id:032x} span_id={ids.span_id:016x}"
