"""GetRecords: the next records of a shard, up to a thousand and up to 1 MB.

In: a request body, then a page of the feed. Out: the answer with the iterator for the next call,
which is absent once a closed shard has been read to its end. AWS: API reference, GetRecords.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import Any, Final

import orjson

from stator_core.limits import (
    GET_RECORDS_BYTES_MAX,
    GET_RECORDS_LIMIT_MAX,
    SHARD_ITERATOR_CHARACTERS_MAX,
)
from stator_core.model.feeds.stream import RecordWriter, ShardIterator, Stream, read_iterator
from stator_core.model.feeds.stream_shards import Shard
from stator_core.model.formats.change_format import Change, ChangeFlag
from stator_core.requests.members.constraints import Violations
from stator_core.requests.members.shapes import INTEGER, STRING, Structure, check

# A few milliseconds of the loop; the next page comes after what waits meanwhile.
PAGE_RECORDS: Final = 200
_SILENT: Final = ChangeFlag.SILENT.value  # Testing a flag itself takes ten times as long.
SHAPE = Structure("GetRecordsInput", {"ShardIterator": STRING, "Limit": INTEGER})


@dataclass(frozen=True, slots=True)
class FeedPage:
    """Changes of a shard from `position` on, in order, as its holder has them durably.

    `more`: others of the shard come behind them. `ended`: the shard is closed and none will come
    but these.
    """

    position: int
    changes: Sequence[Change]
    more: bool
    ended: bool


@dataclass(frozen=True, slots=True)
class GetRecords:
    iterator: ShardIterator
    limit: int


class RecordsAnswer:
    """The answer as it grows: page after page is taken, until it is `complete`."""

    def __init__(self, request: GetRecords, stream: Stream, shard: Shard, position: int) -> None:
        """`position` is the least timestamp wanted, as far as it is still there."""
        self._request = request
        self._writer = RecordWriter(stream, shard)
        self.position = position  # of the next page
        self._records: list[orjson.Fragment] = []
        self._size = 0
        self._more = True
        self._ended = False
        self._passed = 0
        self.complete = False

    @property
    def wanted(self) -> int:
        """How many changes the next page should have: so many are made into records at once."""
        return min(PAGE_RECORDS, self._request.limit - len(self._records), self._likely_room())

    def _likely_room(self) -> int:
        """Return how many more records fit, if they are as large as those so far."""
        if not self._size:
            return PAGE_RECORDS
        return (GET_RECORDS_BYTES_MAX - self._size) * len(self._records) // self._size

    def take(self, page: FeedPage) -> None:
        """Show the changes of a page that begins at `position`, as many as fit."""
        assert page.position == self.position
        assert not self.complete
        self._more, self._ended = page.more, page.ended
        for change in page.changes:
            if _SILENT & int(change.flags):
                self.position, self._passed = change.stamp + 1, self._passed + 1
                continue
            shown, size = self._writer.write(change)
            self._size += size
            is_full = len(self._records) == self._request.limit
            if self._records and (is_full or self._size > GET_RECORDS_BYTES_MAX):
                self._more = self.complete = True
                return
            self._records.append(orjson.Fragment(shown))
            self.position = change.stamp + 1
        self.complete = not self._more or len(self._records) == self._request.limit
        self.complete |= self._passed >= PAGE_RECORDS or self._likely_room() < 1

    def answer(self, now_milliseconds: int) -> dict[str, Any]:
        answer: dict[str, Any] = {"Records": self._records}
        if self._more or not self._ended:
            answer["NextShardIterator"] = replace(
                self._request.iterator,
                position=self.position,
                issued_milliseconds=now_milliseconds,
                skips=not self._more,
            ).encode()
        return answer


def parse(body: dict[str, Any]) -> GetRecords:
    check(body, SHAPE)
    violations = Violations()
    text, limit = body.get("ShardIterator"), body.get("Limit")
    violations.require("shardIterator", text)
    violations.length("shardIterator", text, 1, SHARD_ITERATOR_CHARACTERS_MAX)
    violations.range("limit", limit, 1, GET_RECORDS_LIMIT_MAX)
    violations.raise_any()
    assert text is not None
    return GetRecords(read_iterator(text), GET_RECORDS_LIMIT_MAX if limit is None else limit)
