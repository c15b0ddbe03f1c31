"""The incarnation of the pool that a process belongs to (docs/design/birth.md).

A process has one such object, which all its HELLOs share and carry. Invariant: it gets its name at
most once.
"""

from __future__ import annotations

from collections.abc import Callable

from stator_core.engine.system_partition import birth


class Incarnation:
    def __init__(self, name: str = "", *, has_served: bool = False) -> None:
        self.name = name  # empty until the process belongs to a pool
        self.has_served = has_served  # It is said only of one that has a predecessor.
        self.on_served: Callable[[], None] = lambda: None
        self._listeners: list[Callable[[], None]] = []

    @property
    def is_provisional(self) -> bool:
        """Whether it has yet to get its predecessor's data. It may still be thrown away."""
        return bool(birth.predecessor_of(self.name)) and not self.has_served

    def note_served(self) -> None:
        if self.is_provisional:
            self.has_served = True
            self.on_served()

    def learn(self, other: Incarnation) -> None:
        if other.has_served and other.name == self.name:
            self.note_served()

    def yields_to(self, other: Incarnation) -> bool:
        """Return whether the other takes this one's place. None does that of a serving sibling."""
        if birth.are_siblings(self.name, other.name):
            return self.is_provisional and (other.has_served or other.name > self.name)
        return other.name > self.name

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
