"""Kinesis' side of a destination: the bodies of its requests, and what its answers mean.

AWS: Kinesis API reference, PutRecords and DescribeStreamSummary.
"""

from __future__ import annotations

import base64
from collections.abc import Iterator, Sequence
from typing import Any, Final

import orjson

from stator_core.features.triggers import outcomes
from stator_core.features.triggers.outcomes import Outcome
from stator_core.features.triggers.records import Record
from stator_core.features.triggers.trigger import Json

RECORDS_MAX: Final = 500
RECORD_BYTES_MAX: Final = 1 << 20  # with its partition key
REQUEST_BYTES_MAX: Final = 5 << 20  # Kinesis takes 10 MiB, but servers like it only its former 5.
# They pass by themselves.
AWAY: Final = frozenset(
    (
        *("ProvisionedThroughputExceededException", "LimitExceededException"),
        *("ThrottlingException", "KMSThrottlingException", "InternalFailure"),
    )
)


def is_too_large(record: Record) -> bool:
    return _size(record) > RECORD_BYTES_MAX


def requests_of(records: Sequence[Record]) -> Iterator[list[int]]:
    """The places of those that go into each PutRecords. One that is too large is in none."""
    places: list[int] = []
    size = 0
    for place, record in enumerate(records):
        if is_too_large(record):
            continue
        if len(places) == RECORDS_MAX or size + _size(record) > REQUEST_BYTES_MAX:
            yield places
            places, size = [], 0
        places.append(place)
        size += _size(record)
    if places:
        yield places


def naming(stream_arn: str) -> Json:
    """Some servers know only the name. With the ARN, Kinesis takes no other account's for it."""
    return {"StreamName": stream_arn.partition("/")[2], "StreamARN": stream_arn}


def put_records(stream_arn: str, records: Sequence[Record]) -> Json:
    entries = [
        {"Data": base64.b64encode(each.json).decode(), "PartitionKey": each.partition_key}
        for each in records
    ]
    return naming(stream_arn) | {"Records": entries}


def of_put_records(count: int, status: int, answer: bytes) -> Outcome:
    """Those after the first that has failed are sent again, so an item's last change comes last."""
    members = _members(answer)
    if status != 200:
        return _refusal(status, members)
    results = members.get("Records")
    if not isinstance(results, list) or len(results) != count:
        return outcomes.failed("The answer is not that of Kinesis' PutRecords")
    for place, each in enumerate(results):
        result = each if isinstance(each, dict) else {}
        if result.get("ErrorCode") or not result.get("SequenceNumber"):
            code = str(result.get("ErrorCode"))
            problem = f"Kinesis refuses a record: {code}: {result.get('ErrorMessage')}"
            return outcomes.failed(problem, place, is_away=code in AWAY)
    return Outcome(count)


def of_summary(status: int, answer: bytes) -> Outcome:
    """Of DescribeStreamSummary. Without a problem, the stream is there."""
    members = _members(answer)
    if status != 200:
        return _refusal(status, members)
    if not isinstance(summary := members.get("StreamDescriptionSummary"), dict):
        return outcomes.failed("The answer is not that of Kinesis' DescribeStreamSummary")
    if summary.get("StreamStatus") == "DELETING":
        return outcomes.failed("The stream is being deleted")
    return Outcome(0)


def _refusal(status: int, members: Json) -> Outcome:
    code = str(members.get("__type", status)).rpartition("#")[2]
    # What it says of a wrong signature repeats the request, with the session's token.
    message = str(members.get("message") or members.get("Message") or "").partition("\n")[0]
    is_away = code in AWAY or status == 429 or status >= 500
    return outcomes.failed(f"Kinesis answers {code}: {message}".rstrip(": "), is_away=is_away)


def _members(answer: bytes) -> Json:
    try:
        found: Any = orjson.loads(answer)
    except orjson.JSONDecodeError:
        return {}
    return found if isinstance(found, dict) else {}


def _size(record: Record) -> int:
    return len(record.json) + len(record.partition_key)
