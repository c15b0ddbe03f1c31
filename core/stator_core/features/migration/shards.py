"""How far one shard of the source's stream has been read, and whether trimming has lost a change.

Times are the source's, in epoch seconds. The time of an open shard is an estimate, because an empty
page may lie in its middle as well as at its end. It serves for the lag and to choose when to
compare, and is never a reason to call a switch safe.
Source: AWS Developer Guide, "Change data capture for DynamoDB Streams".
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Final

from stator_core.features.migration.changes import Record
from stator_core.features.migration.failure import BEGIN_AGAIN, NeedsDecision
from stator_core.limits import STREAM_RETENTION_SECONDS

MARGIN_SECONDS: Final = 300  # A record's time is approximate, and clocks differ.
KEPT_SECONDS: Final = STREAM_RETENTION_SECONDS - 2 * MARGIN_SECONDS  # surely still in the stream
TRIMMED: Final = (
    "the source's stream keeps changes for 24 hours, and some were trimmed before they were read. "
    + BEGIN_AGAIN
)


@dataclass(frozen=True, slots=True)
class Shard:
    read_until: float  # Its earlier records are at the target, as far as its pages show.
    is_old: bool = False  # It was closed already when its turn came.
    is_skipping: bool = True  # All its records so far, and its parent's, are older than the copy.
    has_ended: bool = False
    sequence: str | None = None  # of the last record that was read
    sequence_time: float = 0.0


def read_until(current: Mapping[str, Shard], since: float) -> float:
    """Return the time of the shard that is furthest behind.

    Another thread may be changing `current`.
    """
    return min((each.read_until for each in list(current.values())), default=since)


def check_kept(until: float, now: float) -> None:
    if now - until > KEPT_SECONDS:
        raise NeedsDecision(TRIMMED)


def after_page(
    shard: Shard, records: Sequence[Record], since: float, asked_at: float, *, is_closed: bool
) -> tuple[Shard, list[Record]]:
    """Return the shard as it is once a page is written, and the records to write.

    Those are the records that the copy may lack. Only a beginning is skipped, so no key gets a
    change without all that follow it.
    """
    if not records:
        until = shard.read_until if is_closed else max(shard.read_until, asked_at)
        return replace(shard, read_until=until), []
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
    """Return a shard without its position, which the source has trimmed.

    Nothing is lost if that record is a day old and the next is not. Raises NeedsDecision otherwise.
    """
    check_kept(shard.read_until, now)
    is_expected = now - shard.sequence_time > KEPT_SECONDS if shard.sequence else shard.is_skipping
    if not is_expected:
        raise NeedsDecision(TRIMMED)
    return replace(shard, sequence=None)


def after_vanishing(shard: Shard, now: float) -> Shard:
    """Return a shard as ended, because the source no longer has it.

    Nothing is lost if all its records are older than the copy. Raises NeedsDecision otherwise.
    """
    check_kept(shard.read_until, now)
    if not shard.is_old:
        raise NeedsDecision(TRIMMED)
    return replace(shard, has_ended=True)


def _time(record: Record) -> float:
    return float(record["dynamodb"]["ApproximateCreationDateTime"])
