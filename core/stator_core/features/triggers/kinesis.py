"""Kinesis' side of a destination: the bodies of its requests, and what its answers mean.

AWS: Kinesis API reference, PutRecords and DescribeStreamSummary.
"""

from __future__ import annotations

import base64
from collections import Counter, defaultdict, deque
from collections.abc import Iterator, Sequence
from typing import Final

from stator_core.answers import error_of
from stator_core.features.triggers import outcomes
from stator_core.features.triggers.outcomes import Outcome
from stator_core.features.triggers.records import Record
from stator_core.json_types import Json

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


class Puts(outcomes.Requests):
    """Divides a batch among PutRecords, and finds what has to be sent again.

    Kinesis refuses single records, and may take an item's later change while it refuses an earlier
    one. The later one must then come again, or the item would end in an old state. To keep such
    repeats few, the first round has one change of each item, each further round has twice as many,
    and an item with a refused change is in no further round.
    """

    def __init__(self, records: Sequence[Record]) -> None:
        super().__init__(len(records))
        self._records = records
        self._skipped = {at for at, each in enumerate(records) if is_too_large(each)}
        self._left -= self._skipped
        self._refused_keys: set[str] = set()
        self._is_ended = False

    def requests(self) -> Iterator[list[int]]:
        """Yield the places of each request's records. Note its answer before taking the next."""
        rounds: dict[int, list[int]] = defaultdict(list)
        seen = Counter[str]()
        for place, record in enumerate(self._records):
            if place not in self._skipped:
                seen[record.partition_key] += 1
                rounds[seen[record.partition_key].bit_length()].append(place)
        for its in rounds.values():
            left = deque(its)
            while not self._is_ended and (places := self._take(left)):
                yield places

    def note_answer(self, places: Sequence[int], status: int, answer: bytes) -> None:
        members = outcomes.members_of(answer)
        results = members.get("Records")
        if status != 200:
            self.note_failure(_refusal(status, members))
        elif not isinstance(results, list) or len(results) != len(places):
            self.note_failure(outcomes.failed("The answer is not that of Kinesis' PutRecords"))
        else:
            for place, result in zip(places, results, strict=True):
                self._note_result(place, result if isinstance(result, dict) else {})

    def note_failure(self, failure: Outcome) -> None:
        """Note that a whole request has failed, after which no other is made."""
        self._failure, self._is_ended = failure, True

    def outcome(self) -> Outcome:
        return super().outcome()._replace(skipped=len(self._skipped))

    def _take(self, left: deque[int]) -> list[int]:
        places: list[int] = []
        size = 0
        while left and len(places) < RECORDS_MAX:
            record = self._records[left[0]]
            if record.partition_key in self._refused_keys:
                left.popleft()
            elif (size := size + _size(record)) > REQUEST_BYTES_MAX:
                break
            else:
                places.append(left.popleft())
        return places

    def _note_result(self, place: int, result: Json) -> None:
        key = self._records[place].partition_key
        if result.get("ErrorCode") or not result.get("SequenceNumber"):
            code = str(result.get("ErrorCode"))
            problem = f"Kinesis refuses a record: {code}: {result.get('ErrorMessage')}"
            self._failure = self._failure or outcomes.failed(problem, is_away=code in AWAY)
            self._refused_keys.add(key)
        elif key not in self._refused_keys:
            self._left.remove(place)


def naming(stream_arn: str) -> Json:
    """Return the members that name a stream.

    Some servers know only the name, and the ARN keeps Kinesis from taking another account's stream
    of that name.
    """
    return {"StreamName": stream_arn.partition("/")[2], "StreamARN": stream_arn}


def put_records(stream_arn: str, records: Sequence[Record]) -> Json:
    entries = [
        {"Data": base64.b64encode(each.json).decode(), "PartitionKey": each.partition_key}
        for each in records
    ]
    return naming(stream_arn) | {"Records": entries}


def of_summary(status: int, answer: bytes) -> Outcome:
    """Interpret DescribeStreamSummary's answer. No problem means that the stream exists."""
    members = outcomes.members_of(answer)
    if status != 200:
        return _refusal(status, members)
    if not isinstance(summary := members.get("StreamDescriptionSummary"), dict):
        return outcomes.failed("The answer is not that of Kinesis' DescribeStreamSummary")
    if summary.get("StreamStatus") == "DELETING":
        return outcomes.failed("The stream is being deleted")
    return Outcome(0)


def _refusal(status: int, members: Json) -> Outcome:
    name, message = error_of(members)
    code = name or str(status)
    # What it says of a wrong signature repeats the request, with the session's token.
    message = message.partition("\n")[0]
    is_away = code in AWAY or status == 429 or status >= 500
    is_away |= outcomes.blames_clock(status, code, message)
    return outcomes.failed(f"Kinesis answers {code}: {message}".rstrip(": "), is_away=is_away)


def _size(record: Record) -> int:
    return len(record.json) + len(record.partition_key)
