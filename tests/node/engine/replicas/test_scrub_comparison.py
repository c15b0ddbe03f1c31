"""The scrub: replicas that hold other bytes than their peers are found."""

from __future__ import annotations

from typing import Any

import pytest

from stator_node.engine.replicas.scrub_comparison import outvoted


def report(replica_id: int, digest: str | None, index: int = 7) -> dict[str, Any]:
    scrubbed = None if digest is None else {"index": index, "digest": digest, "is_damaged": False}
    return {"replica_id": replica_id, "scrubbed": scrubbed}


@pytest.mark.parametrize(
    "reports, different",
    [
        ([report(1, "a"), report(2, "a"), report(3, "a")], []),
        ([report(1, "a"), report(2, "b"), report(3, "a")], [2]),
        ([report(1, "a"), report(2, "b"), report(3, "c")], []),  # Nobody can say who is right.
        ([report(1, "a"), report(2, "b")], []),
        ([report(1, "a"), report(2, "b"), report(3, None)], []),
        ([report(1, "a"), report(2, "b", index=8), report(3, "a")], []),  # Not of one moment.
    ],
)
def test_only_a_majority_at_one_index_tells_who_differs(
    reports: list[dict[str, Any]], different: list[int]
) -> None:
    assert list(outvoted(reports)) == different
