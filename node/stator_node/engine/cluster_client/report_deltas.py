"""Writes and reads the short form of a report, which has only the members that have changed.

    request   {"book": [series, version], "figures": version or null}
    answer    {"book", "changes": the pod's changes, "figures": {partition id: changes}}
    changes   the members that have new values, and under "removed" the names of those that are gone

A request names the version up to which its sender knows the replicas' figures, or null if it wants
none. A replica whose description has changed is listed whole. A request that names no version of
the pod's present series gets the long form, which has everything.

Invariant: a pod remembers nothing about its readers. The changes since a version include those
since every later one, so the next answer makes up for a lost one.

With 1,000 busy replicas on a pod, their rates are up to 25 seconds old, and their sizes some
minutes. A gateway that reaches no supervisor and no replica of a partition leaves it out of a
table's counts, or shows older ones.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final

import orjson

from stator_core.json_types import Members
from stator_node.engine.cluster_client.reports import NodeView

FIGURES: Final = "figures"
CHANGES: Final = "changes"
REMOVED: Final = "removed"
# These members of a report do not describe the pod, and say nothing about the next report.
OF_ONE_REPORT: Final = frozenset(("book", "is_whole", "partitions", "system", "held", "members"))


class VersionedMembers:
    """A JSON object that knows in which version each of its members last changed."""

    def __init__(self) -> None:
        self.version = 0  # of the latest change
        self._written: dict[str, bytes] = {}
        self._versions: dict[str, int] = {}  # also of the removed members

    def update(self, members: Members, version: int) -> None:
        """Set these members, and keep the others."""
        for name, value in members.items():
            if (written := orjson.dumps(value)) != self._written.get(name):
                # The copy frees orjson's buffer, which has a kilobyte or more.
                self._written[name] = bytes(memoryview(written))
                self.version = self._versions[name] = version

    def replace(self, members: Members, version: int) -> None:
        """Set these members, and remove the others."""
        self.update(members, version)
        for name in self._written.keys() - members.keys():
            del self._written[name]
            self.version = self._versions[name] = version

    def version_of(self, names: Iterable[str]) -> int:
        """Return the last version in which one of these members changed."""
        return max(self._versions.get(name, 0) for name in names)

    def whole(self) -> Members:
        return {name: orjson.Fragment(written) for name, written in self._written.items()}

    def changes_since(self, known: int) -> Members:
        changes: Members = {}
        for name in [name for name, version in self._versions.items() if version > known]:
            if name in self._written:
                changes[name] = orjson.Fragment(self._written[name])
            else:
                changes.setdefault(REMOVED, []).append(name)
        return changes


def changed(members: Members, changes: Members) -> Members:
    """Return a copy of `members` with the result of `changes_since` applied."""
    result = members | changes
    for name in result.pop(REMOVED, ()):
        result.pop(name, None)
    return result


def of_pod(report: Members) -> Members:
    """Return those members of a long report that are a `NodeReport`."""
    return {name: value for name, value in report.items() if name not in OF_ONE_REPORT}


def long_form(report: Members, node: NodeView) -> Members:
    """Complete a short report with what is known of its node. A long one is returned as it is."""
    if CHANGES not in report:
        return report
    completed: Members = node.received | report | {"is_whole": False}
    renewed = [
        changed(known.received, changes)
        for partition_id, changes in completed.pop(FIGURES, {}).items()
        if (known := node.replicas.get(int(partition_id))) is not None
    ]
    completed["partitions"] = [*report.get("partitions", ()), *renewed]
    changes = completed.pop(CHANGES)
    return changed(completed, changes)
