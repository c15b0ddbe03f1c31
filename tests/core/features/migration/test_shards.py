"""The order of shards, how far they are read, and when trimming has lost something."""

from __future__ import annotations

from dataclasses import replace

import pytest

from stator_core.features.migration import shards
from stator_core.features.migration.failure import NeedsDecision
from stator_core.features.migration.shards import Shard

SINCE, DAY = 1_000_000.0, 86_400
NOW = SINCE + 60


def listed(name, parent=None, *, closed=False):
    numbers = {"EndingSequenceNumber": "9"} if closed else {}
    return {"ShardId": name, "ParentShardId": parent, "SequenceNumberRange": numbers}


def seen(known, *listing, now=SINCE):
    return shards.with_listing(known, listing, SINCE, now)


def records(*times):
    return [
        {"dynamodb": {"ApproximateCreationDateTime": SINCE + each, "SequenceNumber": f"{n}"}}
        for n, each in enumerate(times)
    ]


def test_children_wait_for_their_parent_and_go_on_from_its_time():
    known = seen({}, listed("b", "a"), listed("c", "a"), listed("a", "trimmed", closed=True))
    assert list(shards.readable(known)) == ["a"]

    known["a"] = replace(known["a"], has_ended=True, read_until=SINCE + 5, is_skipping=False)

    assert shards.readable(known) == dict.fromkeys("bc", Shard("a", SINCE + 5, is_skipping=False))


def test_an_ended_shard_holds_the_time_back_until_its_children_are_listed():
    known = {"a": Shard(None, SINCE + 1, has_ended=True), "z": Shard(None, SINCE + 9)}
    known = seen(known, listed("a"), listed("z"), listed("c", "b"))
    assert "c" not in known and shards.read_until(known, SINCE) == SINCE + 1

    known = seen(known, listed("c", "b"), listed("b", "a"), listed("z"))

    assert set(shards.readable(known)) == {"b", "z"} and "c" in known


def test_an_ended_shard_is_forgotten_only_when_no_listing_can_bring_it_back():
    known = {"a": Shard(None, SINCE, has_ended=True), "b": Shard("a", SINCE)}

    assert "a" in seen(known, listed("b", "a"), now=SINCE + DAY)
    assert list(seen(known, listed("b", "a"), now=SINCE + 2 * DAY)) == ["b"]


def test_only_a_beginning_of_old_records_is_skipped():
    shard, kept = shards.after_page(Shard(None, SINCE), records(-900, -800), SINCE, NOW)
    assert (kept, shard.sequence, shard.read_until) == ([], "1", SINCE)

    shard, kept = shards.after_page(shard, page := records(-400, -200, -700, 3), SINCE, NOW)
    assert (kept, shard.read_until) == (page[1:], SINCE + 3)

    assert shards.after_page(shard, records(-900), SINCE, NOW)[1] == records(-900)


def test_a_record_from_the_future_does_not_make_its_shard_look_read():
    assert shards.after_page(Shard(None, SINCE), records(DAY), SINCE, NOW)[0].read_until == NOW


def test_a_trimmed_position_is_no_loss_only_in_a_shard_that_was_idle_and_watched():
    now = SINCE + 2 * DAY
    idle = Shard(None, now - 60, is_skipping=False, sequence="1", sequence_time=SINCE)
    assert shards.after_trimming(idle, now).sequence is None

    for lost in ({"read_until": now - DAY}, {"sequence_time": now - 90}, {"sequence": None}):
        with pytest.raises(NeedsDecision, match="trimmed before they were read"):
            shards.after_trimming(replace(idle, **lost), now)


def test_a_shard_may_vanish_only_if_it_was_closed_before_the_copy():
    known = seen({}, listed("a", closed=True), listed("b", "a"))
    assert shards.after_vanishing(known["a"], SINCE + 60).has_ended

    for name, now in (("b", SINCE + 60), ("a", SINCE + DAY)):
        with pytest.raises(NeedsDecision):
            shards.after_vanishing(known[name], now)


def test_the_further_behind_an_iterator_is_the_more_empty_pages_it_needs():
    assert [shards.empty_pages_needed(each) for each in (-1, 0.3, 10, 500, DAY)] == [
        1,
        1,
        11,
        100,
        1440,
    ]
