"""Decides whether a node's disk hangs or is slow, from its own syncs and those of its peers.

A disk hangs if a sync is overdue while the peers' disks are quick. If all disks are slow together,
nothing is gained by taking one node out, so none of them counts as hanging until a sync has taken
very long. A disk is slow if its syncs end, but keep taking much longer than its peers' do.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

LATE_SECONDS = 0.5  # From here on a node asks its peers how their disks are.
OVERDUE_SECONDS = 2.0
HOPELESS_SECONDS = 30.0  # A sync that takes this long hangs, whatever the peers say.
SLOW_SECONDS = 0.1  # A disk whose syncs take less on average is never slow.
QUICKER_TO_BEGIN = 4  # how many times quicker the peers must be
QUICKER_TO_GO_ON = 2


@dataclass(frozen=True, slots=True)
class Syncs:
    """What a node knows of its own disk and of its peers', in seconds."""

    waited: float  # for its sync under way
    slowest: float  # of its recent syncs, including that one
    of_peers: tuple[float, ...] = ()  # the slowest of each peer that has just synced and said so
    peers_in_reach: int = 0


def is_hanging(syncs: Syncs, *, was_hanging: bool) -> bool:
    """Return whether the disk hangs. Beginning takes more than going on, so it does not flap."""
    if syncs.waited >= HOPELESS_SECONDS:
        return True
    if was_hanging:
        are_all_slow = bool(syncs.of_peers) and all(
            QUICKER_TO_GO_ON * each > syncs.slowest for each in syncs.of_peers
        )
        return syncs.slowest >= LATE_SECONDS and not are_all_slow
    quick = sum(QUICKER_TO_BEGIN * each <= syncs.waited for each in syncs.of_peers)
    return syncs.waited >= OVERDUE_SECONDS and 0 < syncs.peers_in_reach <= 2 * quick


def may_be_slow(mean: float, *, was_slow: bool) -> bool:
    """Return whether syncs of `mean` seconds are worth comparing with the peers'."""
    return mean >= (SLOW_SECONDS / 2 if was_slow else SLOW_SECONDS)


def is_slow(mean: float, of_peers: Sequence[float], *, was_slow: bool) -> bool:
    """Return whether at least half of the peers sync much faster than in `mean` seconds.

    `of_peers` has, for each peer in reach, how long this node waited for it to sync and answer. A
    node that lacks CPU time measures those as slow too, and so does not blame its disk.
    """
    factor = QUICKER_TO_GO_ON if was_slow else QUICKER_TO_BEGIN
    quick = sum(factor * each <= mean for each in of_peers)
    return may_be_slow(mean, was_slow=was_slow) and 0 < len(of_peers) <= 2 * quick
