"""The problems that this process has now. Each begins and ends with one line in the log."""

from __future__ import annotations

import logging
from collections.abc import Callable, Iterator

from stator_core.problems import Cause, Problem

logger = logging.getLogger(__name__)


class Problems:
    """At most one problem for each cause. Whoever watches a part sets and clears its cause."""

    def __init__(self) -> None:
        self._problems: dict[Cause, Problem] = {}
        self._listeners: list[Callable[[], None]] = []

    def __iter__(self) -> Iterator[Problem]:
        return iter(self._problems.values())

    def __contains__(self, cause: Cause) -> bool:
        return cause in self._problems

    def listen(self, listener: Callable[[], None]) -> None:
        """Call `listener` whenever a problem begins or ends, but not when its detail changes."""
        self._listeners.append(listener)

    def set(self, cause: Cause, detail: str) -> None:
        is_new = cause not in self._problems
        self._problems[cause] = Problem(cause, detail)
        if is_new:
            logger.error("%s: %s", cause.value, detail)
            self._tell()

    def clear(self, cause: Cause) -> None:
        if self._problems.pop(cause, None) is not None:
            logger.info("%s is over", cause.value)
            self._tell()

    def _tell(self) -> None:
        for listener in self._listeners:
            listener()
