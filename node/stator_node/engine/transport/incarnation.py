"""The incarnation of the pool that a process belongs to (docs/design/birth.md).

A process has one such object, which all its HELLOs share and carry. Invariant: it gets its name at
most once.
"""

from __future__ import annotations

from collections.abc import Callable


class Incarnation:
    def __init__(self, name: str = "") -> None:
        self.name = name  # empty until the process belongs to a pool
        self._listeners: list[Callable[[], None]] = []

    def when_known(self, listener: Callable[[], None]) -> None:
        """Call `listener` once there is a name, which may be now."""
        if self.name:
            listener()
        else:
            self._listeners.append(listener)

    def take(self, name: str) -> None:
        """Take this name, unless there is one already."""
        if name and not self.name:
            self.name = name
            while self._listeners:
                self._listeners.pop(0)()

    def excludes(self, other: Incarnation) -> bool:
        """Return whether the two belong to different pools."""
        return bool(self.name and other.name and self.name != other.name)

    def refusal(self, peer: str, other: Incarnation) -> str:
        return (
            f"{peer} is of incarnation {other.name}, and this process of {self.name}: these are two"
            " pools, and each is left alone. Stop the processes of the one that is not wanted, and"
            " start its nodes on empty directories to add them to the other"
        )
