"""Repeats what is not done yet, until a deadline or a signal."""

from __future__ import annotations

import time
from collections.abc import Callable

from stator_node.cli.endpoint import Refused, Unanswered

PAUSE_SECONDS = 0.25


class NotYet(Refused):
    """The text says what is awaited."""


class Interrupted(Exception):
    """A signal has asked the process to end."""


class Deadline:
    def __init__(self, seconds: float) -> None:
        self._seconds = seconds
        self._end = time.monotonic() + seconds
        self._is_interrupted = False

    def interrupt(self) -> None:
        """Let the present request finish, so that the cleanup sees what it has created."""
        self._is_interrupted = True

    def retry[T](self, attempt: Callable[[], T]) -> T:
        """Raises Interrupted, or Refused with the last obstacle."""
        obstacle = "the earlier requests took too long"
        while time.monotonic() < self._end:
            if self._is_interrupted:
                raise Interrupted
            try:
                return attempt()
            except (NotYet, Unanswered) as error:
                obstacle = str(error)
            time.sleep(PAUSE_SECONDS)
        raise Refused(f"timed out after {self._seconds:g} s: {obstacle}")
