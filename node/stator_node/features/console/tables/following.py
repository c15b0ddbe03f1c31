"""Follows a stream in rounds, parents before their children. The browser keeps the place.

A round asks each shard at most once. With over a second between rounds that is less than what
counts as one of a shard's two readers (`stream_readers.py`), so no consumer is throttled for it.

So a shard can be written faster than the page reads it. A page that was opened to watch the present
then skips to the present, and says so. One that began at the oldest record never skips.
"""

from __future__ import annotations

import asyncio
from dataclasses import dataclass, field
from typing import Final

import orjson

from stator_core.json_types import Json
from stator_node.features.console.client.api import Api, Problem, Refused

SHARDS_A_ROUND: Final = 16
RECORDS_A_SHARD: Final = 1000  # the most that GetRecords gives
FULL_PAGE_BYTES: Final = 200_000  # The next record, of up to 800 KB, may not have fitted into 1 MB.
FULL_PAGES_MAX: Final = 5  # of one shard in a row, before the page skips
BEHIND_SECONDS: Final = 5.0
LATEST: Final = "LATEST"
OLDEST: Final = "TRIM_HORIZON"


@dataclass(slots=True)
class Reading:
    """The position in one shard. `after` is its last record that was shown.

    `full_pages` counts the answers in a row that have left the page behind.
    """

    start: str
    iterator: str = ""
    after: str = ""
    full_pages: int = 0


@dataclass(slots=True)
class Round:
    records: list[Json] = field(default_factory=list)
    is_crowded: bool = False
    has_gap: bool = False
    has_skipped: bool = False
    seconds_behind: float = 0


@dataclass(slots=True)
class Place:
    """The position in a stream. The first shard of `open` is the one whose turn is next."""

    arn: str
    open: dict[str, Reading] = field(default_factory=dict)
    finished: list[str] = field(default_factory=list)
    may_skip: bool = False

    @property
    def is_behind(self) -> bool:
        return any(each.full_pages for each in self.open.values())

    @classmethod
    def of_text(cls, text: str) -> Place:
        try:
            told = orjson.loads(text)
            shards = {name: Reading(**each) for name, each in told["open"].items()}
            if not all(type(each.full_pages) is int for each in shards.values()):
                raise TypeError
            return cls(
                told["arn"], shards, [*map(str, told["finished"])], bool(told.get("may_skip"))
            )
        except ValueError, TypeError, KeyError, AttributeError:
            raise Problem(
                "The position in the stream cannot be read. Load the page again."
            ) from None

    def text(self) -> str:
        return orjson.dumps(self).decode()


async def begin(api: Api, arn: str, start: str) -> Place:
    place, shards = Place(arn, may_skip=start == LATEST), await _shards(api, arn)
    if start == LATEST:
        for name, shard in shards.items():
            if "EndingSequenceNumber" in shard["SequenceNumberRange"]:
                place.finished.append(name)
            else:
                place.open[name] = Reading(LATEST)
        # Now is the same moment for all, also for those whose turn comes later.
        await asyncio.gather(*(_seek(api, arn, *each) for each in place.open.items()))
    _open_children(place, shards)
    return place


async def advance(api: Api, place: Place, now: float) -> Round:
    """Read one round, oldest record first, and advance `place`. `now` is in epoch seconds."""
    found, turn = Round(), list(place.open)[:SHARDS_A_ROUND]
    pages = await asyncio.gather(*(_read(api, place, each, found, now) for each in turn))
    for name, page in zip(turn, pages, strict=True):
        reading = place.open.pop(name)
        if page is not None and not page.get("NextShardIterator"):
            place.finished.append(name)
        else:
            place.open[name] = reading
    if not place.open or any(each not in place.open for each in turn):
        _open_children(place, await _shards(api, place.arn))
    found.records.sort(key=lambda each: each["dynamodb"]["ApproximateCreationDateTime"])
    return found


async def _read(api: Api, place: Place, name: str, found: Round, now: float) -> Json | None:
    """Read one page of a shard. Return None if it must be asked again in the next round."""
    reading = place.open[name]
    try:
        if not reading.iterator:
            await _seek(api, place.arn, name, reading)
        page = await api(
            "streams:GetRecords", ShardIterator=reading.iterator, Limit=RECORDS_A_SHARD
        )
    except Refused as refused:
        match refused.code:
            case "LimitExceededException":
                found.is_crowded = True
            case "ExpiredIteratorException":
                reading.iterator = ""
                found.has_gap |= reading.start == LATEST and not reading.after
            case "TrimmedDataAccessException":
                place.open[name] = Reading(OLDEST)
                found.has_gap = True
            case "ResourceNotFoundException":
                found.has_gap = True
                return {}
            case _:
                raise
        return None
    reading.iterator = page.get("NextShardIterator", "")
    if records := page["Records"]:
        reading.after = records[-1]["dynamodb"]["SequenceNumber"]
        found.records += records
    if not (seconds := _seconds_behind(records, now)) or not reading.iterator:
        reading.full_pages = 0
    elif place.may_skip and reading.full_pages + 1 >= FULL_PAGES_MAX:
        place.open[name] = Reading(LATEST)
        found.has_skipped = True
    else:
        reading.full_pages += 1
        found.seconds_behind = max(found.seconds_behind, seconds)
    return page


def _seconds_behind(records: list[Json], now: float) -> float:
    """Return the age of the last record if the page is full and old, or else 0.

    Age alone would mislead where clocks differ.
    """
    size = sum(each["dynamodb"].get("SizeBytes", 0) for each in records)
    if len(records) < RECORDS_A_SHARD and size < FULL_PAGE_BYTES:
        return 0
    age: float = now - records[-1]["dynamodb"]["ApproximateCreationDateTime"]
    return age if age > BEHIND_SECONDS else 0


async def _seek(api: Api, arn: str, name: str, reading: Reading) -> None:
    answer = await api(
        "streams:GetShardIterator",
        StreamArn=arn,
        ShardId=name,
        ShardIteratorType="AFTER_SEQUENCE_NUMBER" if reading.after else reading.start,
        SequenceNumber=reading.after or None,
    )
    reading.iterator = answer["ShardIterator"]


async def _shards(api: Api, arn: str) -> dict[str, Json]:
    shards: dict[str, Json] = {}
    last = None
    while True:
        answer = await api("streams:DescribeStream", StreamArn=arn, ExclusiveStartShardId=last)
        shards |= {each["ShardId"]: each for each in answer["StreamDescription"]["Shards"]}
        if not (last := answer["StreamDescription"].get("LastEvaluatedShardId")):
            return shards


def _open_children(place: Place, shards: dict[str, Json]) -> None:
    place.finished = [each for each in place.finished if each in shards]
    waiting = shards.keys() - set(place.finished)
    for name, shard in shards.items():
        if name in waiting and shard.get("ParentShardId") not in waiting:
            place.open.setdefault(name, Reading(OLDEST))
