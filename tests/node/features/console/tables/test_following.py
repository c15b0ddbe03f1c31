"""Rounds over a scripted stream. `tests/cluster/test_console_tables.py` splits a real one."""

import asyncio

import pytest

from stator_node.features.console.client.api import Refused
from stator_node.features.console.tables import following
from stator_node.features.console.tables.following import LATEST, OLDEST, Place


class Stream:
    """A shard is its parent and its records' numbers. An iterator is `shard:position`."""

    def __init__(self, **shards):
        self.shards, self.closed, self.refusals, self.asked = shards, set(), [], []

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
        more = {} if name in self.closed else {"NextShardIterator": f"{name}:{len(numbers)}"}
        return {"Records": [{"dynamodb": each} for each in changes[int(at) :]], **more}

    def begin(self, start):
        self.place = asyncio.run(following.begin(self, "arn", start))

    def round(self):
        self.asked, self.place = [], Place.of_text(self.place.text())
        self.found = asyncio.run(following.advance(self, self.place))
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
