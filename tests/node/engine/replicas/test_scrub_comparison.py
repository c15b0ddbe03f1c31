"""The scrub: replicas that hold other bytes than their peers are found."""

from __future__ import annotations

import pytest

from stator_node.engine.cluster_client.reported_replica import Scrubbed
from stator_node.engine.replicas.scrub_comparison import outvoted


def report(replica_id: int, digest: str, index: int = 7) -> tuple[int, Scrubbed]:
    return replica_id, Scrubbed(index, digest)


@pytest.mark.parametrize(
    "reports, different",
    [
        ([report(1, "a"), report(2, "a"), report(3, "a")], []),
        ([report(1, "a"), report(2, "b"), report(3, "a")], [2]),
        ([report(1, "a"), report(2, "b"), report(3, "c")], []),  # Nobody can say who is right.
        ([report(1, "a"), report(2, "b")], []),
        ([report(1, "a"), report(2, "b", index=8), report(3, "a")], []),  # Not of one moment.
    ],
)
def test_only_a_majority_at_one_index_tells_who_differs(
    reports: list[tuple[int, Scrubbed]], different: list[int]
) -> None:
    assert list(outvoted(dict(reports))) == different
