"""Which shards of the source's stream may be read, and up to what time all of it has been.

Times are the source's, in epoch seconds. Invariants: a shard is read only after its parent has
ended, so each key's changes come in order; records that were trimmed unread fail the migration.
Source: AWS Developer Guide, "Change data capture for DynamoDB Streams".
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any, Final

from stator_core.features.migration.changes import Record
from stator_core.features.migration.failure import BEGIN_AGAIN, NeedsDecision
from stator_core.limits import STREAM_RETENTION_SECONDS

MARGIN_SECONDS: Final = 300  # A record's time is approximate, and clocks differ.
KEPT_SECONDS: Final = STREAM_RETENTION_SECONDS - 2 * MARGIN_SECONDS  # surely still in the stream
DENSE_SECONDS: Final = 100  # An empty page is taken to pass one of these,
EMPTY_PAGE_SECONDS: Final = 10  # and so many of a longer time without writes.
OPEN_SECONDS_MAX: Final = 4 * 3600  # Then DynamoDB closes a shard.
TRIMMED: Final = (
    "the source's stream keeps changes for 24 hours, and some were trimmed before they were read. "
    + BEGIN_AGAIN
)


@dataclass(frozen=True, slots=True)
class Shard:
    parent: str | None
    read_until: float  # Its earlier records are at the target.
    is_old: bool = False  # It was closed before the migration first saw the stream.
    is_skipping: bool = True  # All its records so far, and its parent's, are older than the copy.
    has_ended: bool = False
    sequence: str | None = None  # of the last record that was read
    sequence_time: float = 0.0


Shards = Mapping[str, Shard]


def with_listing(
    shards: Shards, listing: Iterable[Mapping[str, Any]], since: float, now: float
) -> dict[str, Shard]:
    """With the new shards of DescribeStream, and without those that it will never list again.

    In the first listing, a parent that is missing was trimmed. Later it is late: its child waits.
    """
    listed = {each["ShardId"]: each for each in listing}
    known = {
        name: shard
        for name, shard in shards.items()
        if name in listed or not shard.has_ended or now - shard.read_until < 2 * KEPT_SECONDS
    }
    new = {name: each for name, each in listed.items() if name not in known}
    if not shards:
        for name, each in new.items():
            known[name] = Shard(each.get("ParentShardId"), since, is_old=is_closed(each))
        return known
    while found := [n for n, each in new.items() if each.get("ParentShardId") in (None, *known)]:
        known |= {name: Shard(new.pop(name).get("ParentShardId"), since) for name in found}
    return known


def is_closed(listed: Mapping[str, Any]) -> bool:
    """Such a shard has an end, so no number of empty pages stands for that."""
    return "EndingSequenceNumber" in listed.get("SequenceNumberRange", {})


def readable(shards: Shards) -> dict[str, Shard]:
    """Those whose turn it is. Each goes on from where its parent ended."""
    found = {}
    for name, shard in shards.items():
        parent = shards.get(shard.parent or "")
        if shard.has_ended or (parent and not parent.has_ended):
            continue
        found[name] = shard
        if parent:
            found[name] = replace(
                shard,
                read_until=max(shard.read_until, parent.read_until),
                is_skipping=shard.is_skipping and parent.is_skipping,
            )
    return found


def without_children(shards: Shards) -> list[Shard]:
    """Those that have ended, and whose children are not listed yet."""
    parents = {each.parent for each in shards.values()}
    return [each for name, each in shards.items() if each.has_ended and name not in parents]


def read_until(shards: Shards, since: float) -> float:
    """Every change before this time is at the target."""
    last = (*readable(shards).values(), *without_children(shards))
    return min((each.read_until for each in last), default=since)


def check_kept(until: float, now: float) -> None:
    if now - until > KEPT_SECONDS:
        raise NeedsDecision(TRIMMED)


def after_page(
    shard: Shard, records: Sequence[Record], since: float, asked_at: float
) -> tuple[Shard, list[Record]]:
    """The shard once the page is written, and the records to write: those that the copy may lack.

    Only a beginning is skipped, so no key gets a change without all that follow it.
    """
    if not records:
        return shard, []
    first = 0
    if shard.is_skipping:
        begin = since - MARGIN_SECONDS
        first = next((n for n, each in enumerate(records) if _time(each) >= begin), len(records))
    after = replace(
        shard,
        read_until=max(shard.read_until, min(_time(records[-1]), asked_at)),
        is_skipping=first == len(records),
        sequence=records[-1]["dynamodb"]["SequenceNumber"],
        sequence_time=_time(records[-1]),
    )
    return after, list(records[first:])


def after_trimming(shard: Shard, now: float) -> Shard:
    """Its position is gone. Nothing is lost if that record is a day old, and the next is not."""
    check_kept(shard.read_until, now)
    is_expected = now - shard.sequence_time > KEPT_SECONDS if shard.sequence else shard.is_skipping
    if not is_expected:
        raise NeedsDecision(TRIMMED)
    return replace(shard, sequence=None)


def after_vanishing(shard: Shard, now: float) -> Shard:
    """The source no longer has it. Nothing is lost if it was closed before the copy began."""
    check_kept(shard.read_until, now)
    if not shard.is_old:
        raise NeedsDecision(TRIMMED)
    return replace(shard, has_ended=True)


def empty_pages_needed(seconds_behind: float) -> int:
    """After so many in a row, an open shard counts as read to its end.

    DynamoDB also gives empty pages in the middle, where the iterator passes a time without writes.
    """
    seconds = int(min(max(seconds_behind, 0), OPEN_SECONDS_MAX))
    return max(min(1 + seconds, DENSE_SECONDS), seconds // EMPTY_PAGE_SECONDS)


def _time(record: Record) -> float:
    return float(record["dynamodb"]["ApproximateCreationDateTime"])
