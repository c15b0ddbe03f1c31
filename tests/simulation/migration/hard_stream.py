"""A model of one DynamoDB stream that takes every liberty which AWS's documentation leaves it.

It shares no code with Stator's streams. Sources: the API reference of DescribeStream,
GetShardIterator and GetRecords, and the Developer Guide's "Change data capture".
"""

from __future__ import annotations

import heapq
from bisect import bisect_left, bisect_right, insort
from collections import Counter, deque
from dataclasses import dataclass, field

from botocore.exceptions import ClientError

HOUR, DAY = 3600, 86_400
ROLL_SECONDS, ITERATOR_SECONDS = 4 * HOUR, 900
KEYS = 1 << 20  # A key is a number below this, and a shard has a range of them.
# Calls a second. AWS gives none for GetRecords here, so that one is Kinesis' for a shard.
RATES = {"DescribeStream": 10, "GetRecords": 5}


def refusal(code, status=400):
    answer = {
        "Error": {"Code": code, "Message": ""},
        "ResponseMetadata": {"HTTPStatusCode": status},
    }
    return ClientError(answer, "")


@dataclass
class Liberties:
    """What a source does of all that it may. By default it is well behaved."""

    latency: float = 0.1
    throttled: float = 0.0  # the share of calls
    failing: float = 0.0  # the share of calls that get 500, before or after their effect
    clock_ahead: float = 0.0
    late_seconds: float = 0.0  # for a shard to be listed, and for its end to be
    stale_seconds: float = 0.0  # of the state that a page of a listing shows
    record_seconds: float = 0.0  # for a record to be readable
    page_shards: int = 100
    page_records: int = 1000
    has_ordered_names: bool = True
    empty_pages: int = 0  # before any record, and before a shard's end
    long_runs: list[int] = field(default_factory=list)  # of empty pages; each happens once
    timestamps: str = "served"  # or "refused", or "broken" as in moto
    child_filter: str = "served"  # or "refused", or "ignored"


@dataclass(eq=False, slots=True)
class Entry:
    at: float
    readable_at: float
    sequence: int
    empty_pages: int  # that come before it
    record: dict


@dataclass(eq=False, slots=True)
class Shard:
    name: str
    parent: str | None
    keys: range
    listed_at: float
    first_sequence: int
    entries: list[Entry] = field(default_factory=list)
    children: list[Shard] = field(default_factory=list)
    closed_at: float = float("inf")
    end_listed_at: float = float("inf")
    last_sequence: int = 0
    empty_pages: int = 0  # before its end
    was_read_to_its_end: bool = False


class Stream:
    """`now` gives the source's time. `counts` has what happened, and `faults` the broken rates."""

    def __init__(self, now, chance, liberties, partitions, view):
        self._now, self._chance, self.liberties, self.view = now, chance, liberties, view
        self.created, self.counts, self.faults = now(), Counter(), []
        self.shards, self.open, self._unread = {}, [], set()
        self._names, self._rolls, self._closed, self._calls = [], [], deque(), {}
        self._sequence = 10**20
        for n in range(partitions):
            keys = range(n * KEYS // partitions, (n + 1) * KEYS // partitions)
            self._begin(None, keys, now(), chance.uniform(0.1, 1) * ROLL_SECONDS)

    def shard_of(self, key):
        self._keep_up()
        return self.open[bisect_right(self.open, key, key=lambda each: each.keys.start) - 1]

    def add(self, key, keys, old, new, *, by_service=False):
        shard, now = self.shard_of(key), self._now()
        change = {
            "Keys": keys,
            "SequenceNumber": str(self._next_sequence()),
            "ApproximateCreationDateTime": int(now),
        }
        if new and "NEW" in self.view:
            change["NewImage"] = new
        if old and "OLD" in self.view:
            change["OldImage"] = old
        name = "REMOVE" if new is None else "MODIFY" if old else "INSERT"
        record = {"eventName": name, "dynamodb": change}
        if by_service:
            record["userIdentity"] = {"Type": "Service", "PrincipalId": "dynamodb.amazonaws.com"}
        readable_at = now + self._chance.uniform(0, self.liberties.record_seconds)
        shard.entries.append(Entry(now, readable_at, self._sequence, self._empty_pages(), record))
        self._unread.add(shard.entries[-1])
        return shard.entries[-1]

    def has_trimmed_unread(self, since):
        return any(since <= each.at < self._now() - DAY for each in self._unread)

    def close(self, shard, children=1, at=None):
        """A roll, or with two children a split."""
        at = self._now() if at is None else at
        shard.closed_at, shard.end_listed_at = at, at + self._lateness()
        shard.last_sequence, shard.empty_pages = self._next_sequence(), self._empty_pages()
        del self.open[bisect_left(self.open, shard.keys.start, key=lambda each: each.keys.start)]
        self._closed.append(shard)
        half = len(shard.keys) // 2
        ranges = [shard.keys] if children == 1 else [shard.keys[:half], shard.keys[half:]]
        shard.children = [self._begin(shard.name, each, at, ROLL_SECONDS) for each in ranges]

    def describe(self, body):
        self._count_call("DescribeStream", "")
        liberties = self.liberties
        seen_at = self._now() - self._chance.uniform(0, liberties.stale_seconds)
        names, wanted = self._names, body.get("ShardFilter")
        if wanted and liberties.child_filter == "refused":
            raise refusal("ValidationException")
        if wanted and liberties.child_filter == "served":
            self.counts["listings of children"] += 1
            names = sorted(each.name for each in self._find(wanted["ShardId"]).children)
        first = bisect_right(names, body.get("ExclusiveStartShardId", ""))
        page = [self.shards[name] for name in names[first : first + liberties.page_shards]]
        answer = {
            "StreamArn": body["StreamArn"],
            "StreamStatus": "ENABLED",
            "CreationRequestDateTime": self.created,
            "Shards": [_listed(each, seen_at) for each in page if each.listed_at <= seen_at],
        }
        if len(page) == liberties.page_shards:  # So the last page may be empty, as may any other.
            answer["LastEvaluatedShardId"] = page[-1].name
        return {"StreamDescription": answer}

    def iterator(self, body):
        self._keep_up()
        shard, kind = self._find(body["ShardId"]), body["ShardIteratorType"]
        self.counts[kind] += 1
        oldest = index = self._oldest(shard)
        if kind == "AT_TIMESTAMP":
            if self.liberties.timestamps == "refused" or body["Timestamp"] > self._now():
                raise refusal("ValidationException")
            if self.liberties.timestamps == "broken":
                return {"ShardIterator": None}
            at = bisect_left(shard.entries, body["Timestamp"], key=lambda each: int(each.at))
            index = max(at, oldest)
        elif kind == "AFTER_SEQUENCE_NUMBER":
            index = [each.sequence for each in shard.entries].index(int(body["SequenceNumber"])) + 1
            if index <= oldest:
                self._refuse("TrimmedDataAccessException")
        return {"ShardIterator": self._text(shard, index, 0, kind != "AFTER_SEQUENCE_NUMBER")}

    def records(self, body):
        if body["ShardIterator"] == "None":
            raise refusal("InternalServerError", 500)
        name, index, given, may_skip, made_at = body["ShardIterator"].split()
        self._count_call("GetRecords", name)
        now, index, given, may_skip = self._now(), int(index), int(given), may_skip == "True"
        if now - float(made_at) > ITERATOR_SECONDS:
            self._refuse("ExpiredIteratorException")
        shard, page = self._find(name), []
        if index < len(shard.entries) and index < (oldest := self._oldest(shard)):
            if not may_skip:
                self._refuse("TrimmedDataAccessException")
            index = oldest
        for entry in shard.entries[index : index + body.get("Limit", self.liberties.page_records)]:
            if entry.readable_at > now or entry.empty_pages > given:
                break
            page.append(entry.record)
            self._unread.discard(entry)
            index, given, may_skip = index + 1, 0, False
        self.counts["records"] += len(page)
        is_ending = index == len(shard.entries) and shard.closed_at <= now
        if is_ending and given >= shard.empty_pages:
            shard.was_read_to_its_end = True
            return {"Records": page}
        if not page and (is_ending or index < len(shard.entries)):
            given += (
                1  # Pages at the end of an open shard do not shorten the way to a later record.
            )
            self.counts["long runs of empty pages"] += given == 100
        return {"Records": page, "NextShardIterator": self._text(shard, index, given, may_skip)}

    def _text(self, shard, index, given, may_skip):
        return f"{shard.name} {index} {given} {may_skip} {int(self._now())}"

    def _begin(self, parent, keys, at, open_seconds):
        is_ordered = self.liberties.has_ordered_names
        number = int(at * 1000) if is_ordered else self._chance.randrange(10**13)
        name = f"shardId-{number:020}-{self._chance.getrandbits(32):08x}"
        shard = Shard(name, parent, keys, at + self._lateness(), self._next_sequence())
        self.shards[name] = shard
        insort(self._names, name)
        insort(self.open, shard, key=lambda each: each.keys.start)
        heapq.heappush(self._rolls, (at + open_seconds, name))
        self.counts["shards"] += 1
        return shard

    def _keep_up(self):
        now = self._now()
        while self._rolls[0][0] <= now:
            at, name = heapq.heappop(self._rolls)
            if name in self.shards and not self.shards[name].children:
                self.close(self.shards[name], at=at)
        while self._closed and self._closed[0].closed_at < now - DAY:
            name = self._closed.popleft().name
            del self.shards[name], self._names[bisect_left(self._names, name)]
            self._calls.pop(name, None)

    def _count_call(self, operation, name):
        self._keep_up()
        self.counts[operation] += 1
        if (times := self._calls.get(name)) is None:
            times = self._calls[name] = deque(maxlen=RATES[operation])
        if len(times) == times.maxlen and self._now() - times[0] < 1:
            self.faults.append(f"more than {times.maxlen} calls of {operation} in a second")
        times.append(self._now())

    def _find(self, name):
        if name not in self.shards:
            self._refuse("ResourceNotFoundException")
        return self.shards[name]

    def _refuse(self, code):
        self.counts[code] += 1
        raise refusal(code)

    def _oldest(self, shard):
        return bisect_left(shard.entries, self._now() - DAY, key=lambda each: each.at)

    def _next_sequence(self):
        self._sequence += self._chance.randrange(1, 10**12)
        return self._sequence

    def _lateness(self):
        return self._chance.choice((0, self._chance.uniform(0, self.liberties.late_seconds)))

    def _empty_pages(self):
        if self.liberties.long_runs and self._chance.random() < 0.1:
            return self.liberties.long_runs.pop()
        return self._chance.choice((0, 0, self._chance.randint(0, self.liberties.empty_pages)))


def _listed(shard, seen_at):
    numbers = {"StartingSequenceNumber": str(shard.first_sequence)}
    if shard.end_listed_at <= seen_at:
        numbers["EndingSequenceNumber"] = str(shard.last_sequence)
    parent = {"ParentShardId": shard.parent} if shard.parent else {}
    return {"ShardId": shard.name, "SequenceNumberRange": numbers, **parent}
