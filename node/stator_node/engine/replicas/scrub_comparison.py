"""The scrub: compares digests to check that all replicas of a partition hold the same bytes.

Each replica digests its keys and values as of the index of a SCRUB entry (`scrub_entries.py`), and
reports the result. One that differs from the majority has bytes that the log did not write, so the
supervisor has it rebuilt. RocksDB checks each block on the way, which finds flipped bits that no
client reads. Invariant: equal logs give equal digests, whatever else happens meanwhile.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from typing import Any, NamedTuple

DIGESTS_MAJORITY = 2
# The bodies of a SCRUB request and its log entry. The second leaves CloudWatch's minutes out of the
# system partition's digest.
WHOLE, WITHOUT_MINUTES = b"{}", b'{"without":"minutes"}'


@dataclass(frozen=True, slots=True)
class Scrubbed:
    """What a replica held at an index of its log."""

    index: int
    digest: str
    is_damaged: bool = False  # An entry has a wrong checksum.


class Digested(NamedTuple):
    """What a scan has found, and what it leaves for the replica's next one."""

    digest: str
    is_damaged: bool
    memory: bytes = b""


def _comparable(reports: Sequence[dict[str, Any]]) -> list[dict[str, Any]]:
    """Return the reports with digests, if there are three or more, and all are of one index."""
    scrubbed = [report for report in reports if report.get("scrubbed") is not None]
    indexes = {report["scrubbed"]["index"] for report in scrubbed}
    return scrubbed if len(scrubbed) > DIGESTS_MAJORITY and len(indexes) == 1 else []


def undecided_at(reports: Sequence[dict[str, Any]]) -> int | None:
    """Return the index of a scrub whose digests differ without any being outvoted, or None."""
    results = [report["scrubbed"] for report in _comparable(reports)]
    if len({each["digest"] for each in results}) < 2 or outvoted(reports):
        return None
    return int(results[0]["index"])


def outvoted(reports: Sequence[dict[str, Any]]) -> Iterable[int]:
    """Return the ids of the replicas whose digest differs from the majority's.

    `reports` are those of one partition. The result is empty unless at least three have digests,
    all of one index, and a majority agrees. Otherwise nobody can say who is right.

    Wrong checksums count before majorities, because a snapshot of the last copy may have doubled
    them. Such replicas are returned one for each scrub, so that the partition keeps its quorum.
    """
    if not (scrubbed := _comparable(reports)):
        return ()
    damaged = {it["scrubbed"]["digest"] for it in scrubbed if it["scrubbed"]["is_damaged"]}
    wrong = [it["replica_id"] for it in scrubbed if it["scrubbed"]["digest"] in damaged]
    if 0 < len(wrong) < len(scrubbed):
        return [min(wrong)]
    ((winner, count),) = Counter(report["scrubbed"]["digest"] for report in scrubbed).most_common(1)
    if 2 * count <= len(scrubbed):
        return ()
    return [report["replica_id"] for report in scrubbed if report["scrubbed"]["digest"] != winner]
