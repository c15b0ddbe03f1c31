"""The newest mark that this process knows of each storage node's volume.

All HELLOs of a process share and carry them. So a node learns that its volume was put back from a
copy before any other frame passes (`storage_node/volume_watch.py`).

A process also passes on the marks that its peers have shown, because it may have been away when a
node last ran. They are kept apart from its own: a copy's new mark must not replace the older one
that would expose the copy.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping


class RememberedMarks:
    def __init__(
        self, by_node: Mapping[str, int] | None = None, passed_on: Mapping[str, int] | None = None
    ) -> None:
        """Raises ValueError, TypeError."""
        self.by_node, self.passed_on = _checked(by_node), _checked(passed_on)
        self.on_met: Callable[[RememberedMarks], None] = lambda _: None

    def note(self, node_id: str, mark: int) -> None:
        if mark > self.by_node.get(node_id, 0):
            self.by_node[node_id] = mark

    def meet(self, shown: RememberedMarks) -> None:
        """Take the marks of an accepted HELLO. A refused one may be from a clone of the pool."""
        for node_id, mark in shown.by_node.items():
            if mark > max(self.by_node.get(node_id, 0), self.passed_on.get(node_id, 0)):
                self.passed_on[node_id] = mark
        self.on_met(shown)

    def forget(self, node_id: str) -> None:
        self.by_node.pop(node_id, None)
        self.passed_on.pop(node_id, None)


def _checked(marks: Mapping[str, int] | None) -> dict[str, int]:
    return {node_id: int(mark) for node_id, mark in dict(marks or {}).items()}
