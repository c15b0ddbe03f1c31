"""Sets a process's log level: its own from the start, and an override that ends by itself.

Only Stator's loggers go below INFO, because libraries' debug lines quote bodies and secrets.
A process has one `LOG_LEVEL`, as it has one log, and only its event loop may change it.
Invariant: a debug line holds no item, key or secret, and no message of a client's error.
"""

from __future__ import annotations

import asyncio
import logging
import time
from collections.abc import Callable
from typing import Final

logger = logging.getLogger(__name__)

LEVELS: Final = ("debug", "info", "warning", "error")
DEFAULT_LEVEL: Final = "info"
LEVEL_VARIABLE: Final = "STATOR_LOG_LEVEL"
RESET: Final = "reset"  # in place of a level, it ends an override
MINUTES: Final = 15
MINUTES_MAX: Final = 1_440
LINES_AT_ONCE: Final = 100
LINES_PER_SECOND: Final = 10


class DebugRate(logging.Filter):
    """Bounds each kind of debug line by itself, so that a flood of one hides no other."""

    def __init__(self, now: Callable[[], float] = time.monotonic) -> None:
        super().__init__()
        self._now = now
        # By logger and format: until when its lines are paid for, and how many were dropped.
        self._kinds: dict[tuple[str, object], tuple[float, int]] = {}

    def filter(self, record: logging.LogRecord) -> bool:
        if record.levelno > logging.DEBUG:
            return True
        if not record.name.startswith("stator_node."):  # A library has set its own level.
            return False
        kind, now = (record.name, record.msg), self._now()
        paid_until, dropped = self._kinds.get(kind, (now, 0))
        if paid_until - now >= LINES_AT_ONCE / LINES_PER_SECOND:
            self._kinds[kind] = paid_until, dropped + 1
            return False
        self._kinds[kind] = max(now, paid_until) + 1 / LINES_PER_SECOND, 0
        if dropped:
            record.msg = f"{record.msg} suppressed={dropped}"
        return True


class LogLevel:
    """`level` is in force now. `listeners` are called after each change of it."""

    def __init__(self) -> None:
        self.own = self.level = DEFAULT_LEVEL
        self.listeners: list[Callable[[], None]] = []
        self._rate = DebugRate()
        self._number = 0  # of the latest override
        self._ending: asyncio.TimerHandle | None = None
        self._ends_at = 0.0  # by the event loop's time

    def start_at(self, level: str) -> None:
        """Make this the process's own level."""
        self.own = level
        if level != self.level:
            self._apply(level)

    def override(self, number: int, level: str, seconds: float) -> None:
        """Log at this level for so long, unless an override with a higher number has come.

        An override arrives by several nodes, so a repeat of its number changes nothing.
        """
        if number <= self._number:
            return
        self._number = number
        if self._ending is None and (level == RESET or seconds <= 0):
            return
        if self._ending is not None:
            self._ending.cancel()
        if level == RESET or seconds <= 0:
            self._end()
            return
        loop = asyncio.get_running_loop()
        self._ending, self._ends_at = loop.call_later(seconds, self._end), loop.time() + seconds
        self._apply(level)
        self._announce("the log level is %s for %.0f s", level, seconds)

    def seconds_left(self) -> float | None:
        """Return for how long the override still lasts, or None without one."""
        if self._ending is None:
            return None
        return max(0.0, self._ends_at - asyncio.get_running_loop().time())

    def _end(self) -> None:
        self._ending = None
        self._apply(self.own)
        self._announce("the log level is %s again", self.own)

    def _announce(self, text: str, *values: object) -> None:
        """The line appears at every level, so that a gap in the log has its explanation."""
        logger.log(max(logging.INFO, _number_of(self.level)), text, *values)

    def _apply(self, level: str) -> None:
        self.level, root = level, logging.getLogger()
        root.setLevel(max(logging.INFO, _number_of(level)))
        own = logging.DEBUG if level == "debug" else logging.NOTSET
        logging.getLogger("stator_node").setLevel(own)
        for handler in root.handlers:
            if level == "debug":
                handler.addFilter(self._rate)
            else:
                handler.removeFilter(self._rate)
        for listener in self.listeners:
            listener()


def _number_of(level: str) -> int:
    return logging.getLevelNamesMapping()[level.upper()]


LOG_LEVEL: Final = LogLevel()
