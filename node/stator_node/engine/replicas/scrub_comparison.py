"""The scrub: compares digests to check that all replicas of a partition hold the same bytes.

Each replica digests its keys and values as of the index of a SCRUB entry (`scrub_entries.py`), and
reports the result. One that differs from the majority has bytes that the log did not write, so the
supervisor has it rebuilt. RocksDB checks each block on the way, which finds flipped bits that no
client reads. Invariant: equal logs give equal digests, whatever else happens meanwhile.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Mapping
from typing import NamedTuple

from stator_node.engine.cluster_client.reported_replica import Scrubbed

DIGESTS_MAJORITY = 2
# The bodies of a SCRUB request and its log entry. The second leaves CloudWatch's minutes out of the
# system partition's digest.
WHOLE, WITHOUT_MINUTES = b"{}", b'{"without":"minutes"}'


class Digested(NamedTuple):
    """What a scan has found, and what it leaves for the replica's next one."""

    digest: str
    is_damaged: bool
    memory: bytes = b""


def _comparable(digests: Mapping[int, Scrubbed]) -> list[Scrubbed]:
    """Return the digests if there are three or more, and all are of one index."""
    indexes = {scrubbed.index for scrubbed in digests.values()}
    return list(digests.values()) if len(digests) > DIGESTS_MAJORITY and len(indexes) == 1 else []


def undecided_at(digests: Mapping[int, Scrubbed]) -> int | None:
    """Return the index of a scrub whose digests differ without any being outvoted, or None."""
    results = _comparable(digests)
    if len({scrubbed.digest for scrubbed in results}) < 2 or outvoted(digests):
        return None
    return results[0].index


def outvoted(digests: Mapping[int, Scrubbed]) -> Iterable[int]:
    """Return the ids of the replicas whose digest differs from the majority's.

    `digests` are those of one partition, by replica id. The result is empty unless there are three,
    all of one index, and a majority agrees. Otherwise nobody can say who is right.

    Wrong checksums count before majorities, because a snapshot of the last copy may have doubled
    them. Such replicas are returned one for each scrub, so that the partition keeps its quorum.

    A snapshot may also have doubled a wrong item whose checksum is valid. Counting both copies as
    one would only make a tie, which as often keeps the wrong replica.
    """
    if not (results := _comparable(digests)):
        return ()
    damaged = {scrubbed.digest for scrubbed in results if scrubbed.is_damaged}
    wrong = [replica_id for replica_id, scrubbed in digests.items() if scrubbed.digest in damaged]
    if 0 < len(wrong) < len(results):
        return [min(wrong)]
    ((winner, count),) = Counter(scrubbed.digest for scrubbed in results).most_common(1)
    if 2 * count <= len(results):
        return ()
    return [replica_id for replica_id, scrubbed in digests.items() if scrubbed.digest != winner]
