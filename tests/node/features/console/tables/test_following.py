"""Rounds over a scripted stream. `cluster/features/test_console_tables.py` splits a real one."""

import asyncio

import pytest

from stator_node.features.console.client.api import Refused
from stator_node.features.console.tables import following
from stator_node.features.console.tables.following import LATEST, OLDEST, Place


class Stream:
    """A shard is its parent and its records' numbers. An iterator is `shard:position`."""

    def __init__(self, **shards):
        self.shards, self.closed, self.refusals, self.asked = shards, set(), [], []
        self.size = 1

    async def __call__(self, operation, **members):
        return getattr(self, operation.removeprefix("streams:"))(**members)

    def DescribeStream(self, **_):
        shards = [
            {
                "ShardId": name,
                "ParentShardId": parent,
                "SequenceNumberRange": {"EndingSequenceNumber": "9"} if name in self.closed else {},
            }
            for name, (parent, _) in self.shards.items()
        ]
        return {"StreamDescription": {"Shards": shards}}

    def GetShardIterator(self, **asked):
        name, after = asked["ShardId"], asked["SequenceNumber"]
        numbers = self.shards[name][1]
        at = len(numbers) if asked["ShardIteratorType"] == LATEST else 0
        return {"ShardIterator": f"{name}:{numbers.index(int(after)) + 1 if after else at}"}

    def GetRecords(self, **asked):
        name, at = asked["ShardIterator"].split(":")
        self.asked.append(name)
        if self.refusals:
            raise Refused("GetRecords", self.refusals.pop(), "", {}, 400)
        numbers = self.shards[name][1]
        changes = [{"SequenceNumber": str(it), "ApproximateCreationDateTime": it} for it in numbers]
        end = min(len(numbers), int(at) + asked["Limit"])
        more = {} if name in self.closed else {"NextShardIterator": f"{name}:{end}"}
        page = [{"dynamodb": each | {"SizeBytes": self.size}} for each in changes[int(at) : end]]
        return {"Records": page, **more}

    def begin(self, start):
        self.place = asyncio.run(following.begin(self, "arn", start))

    def round(self, now=0):
        self.asked, self.place = [], Place.of_text(self.place.text())
        self.found = asyncio.run(following.advance(self, self.place, now))
        assert len(self.asked) == len(set(self.asked)) <= following.SHARDS_A_ROUND
        return [int(each["dynamodb"]["SequenceNumber"]) for each in self.found.records]


def test_a_split_loses_nothing_and_the_end_is_seen():
    stream = Stream(old=(None, [1]), a=("old", [2]))
    stream.closed.add("old")
    stream.begin(LATEST)
    stream.shards |= {"a": ("old", [2, 3]), "b": ("a", [5]), "c": ("a", [4])}
    stream.closed.add("a")

    assert [stream.round() for _ in range(3)] == [[3], [4, 5], []]
    stream.closed |= {"b", "c"}
    assert (stream.round(), stream.place.open) == ([], {})


def test_many_shards_take_turns():
    stream = Stream(**{f"s{each}": ("trimmed", [each]) for each in range(40)})
    stream.begin(OLDEST)

    assert [each for _ in range(3) for each in stream.round()] == [*range(40)]


@pytest.mark.parametrize("refusal", ["LimitExceededException", "ExpiredIteratorException"])
def test_it_goes_on_after_its_last_record(refusal):
    stream = Stream(a=(None, [1]))
    stream.begin(OLDEST)
    assert stream.round() == [1]
    stream.shards["a"][1].append(2)
    stream.refusals.append(refusal)

    assert (stream.round(), stream.found.has_gap) == ([], False)
    assert stream.round() == [2]


def test_a_gap_is_told():
    stream = Stream(a=(None, []))
    stream.begin(LATEST)
    stream.refusals.append("ExpiredIteratorException")

    assert (stream.round(), stream.found.has_gap) == ([], True)


def busy_rounds(start, count):
    """Each round follows 1,500 writes. A record's number is its time."""
    stream = Stream(a=(None, numbers := []))
    stream.begin(start)
    for _ in range(count):
        numbers.extend(range(len(numbers), len(numbers) + 1500))
        yield stream, stream.round(now=numbers[-1])


def test_a_page_that_watches_the_present_warns_and_then_skips():
    told = [(it.found.seconds_behind, it.found.has_skipped) for it, _ in busy_rounds(LATEST, 7)]

    assert told[:4] == [(500, False), (1000, False), (1500, False), (2000, False)]
    assert told[4:] == [(0, True), (0, False), (500, False)]


def test_a_page_that_began_at_the_oldest_record_skips_none():
    assert [each for _, read in busy_rounds(OLDEST, 7) for each in read] == [*range(7000)]


@pytest.mark.parametrize(
    "size, now, is_behind", [(1, 60, False), (10**6, 2, False), (10**6, 60, True)]
)
def test_only_a_full_page_of_old_records_is_behind(size, now, is_behind):
    stream = Stream(a=(None, [1]))
    stream.size = size
    stream.begin(OLDEST)

    assert (stream.round(now), stream.place.is_behind) == ([1], is_behind)
