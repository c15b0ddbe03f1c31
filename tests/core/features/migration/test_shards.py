"""How far a shard is read, and when trimming has lost something."""

from __future__ import annotations

from dataclasses import replace

import pytest

from stator_core.features.migration import shards
from stator_core.features.migration.failure import NeedsDecision
from stator_core.features.migration.shards import Shard

SINCE, DAY = 1_000_000.0, 86_400
NOW = SINCE + 60


def records(*times):
    return [
        {"dynamodb": {"ApproximateCreationDateTime": SINCE + each, "SequenceNumber": f"{n}"}}
        for n, each in enumerate(times)
    ]


def after(shard, page, *, is_closed=False):
    return shards.after_page(shard, page, SINCE, NOW, is_closed=is_closed)


def test_only_a_beginning_of_old_records_is_skipped():
    shard, kept = after(Shard(SINCE), records(-900, -800))
    assert (kept, shard.sequence, shard.read_until) == ([], "1", SINCE)

    shard, kept = after(shard, page := records(-400, -200, -700, 3))
    assert (kept, shard.read_until) == (page[1:], SINCE + 3)

    assert after(shard, records(-900))[1] == records(-900)


def test_a_record_from_the_future_does_not_make_its_shard_look_read():
    assert after(Shard(SINCE), records(DAY))[0].read_until == NOW


def test_an_empty_page_ends_no_shard_and_moves_only_the_time_of_an_open_one():
    assert after(Shard(SINCE), []) == (Shard(NOW), [])
    assert after(Shard(SINCE), [], is_closed=True) == (Shard(SINCE), [])


def test_a_trimmed_position_is_no_loss_only_in_a_shard_that_was_idle_and_watched():
    now = SINCE + 2 * DAY
    idle = Shard(now - 60, is_skipping=False, sequence="1", sequence_time=SINCE)
    assert shards.after_trimming(idle, now).sequence is None

    for lost in ({"read_until": now - DAY}, {"sequence_time": now - 90}, {"sequence": None}):
        with pytest.raises(NeedsDecision, match="trimmed before they were read"):
            shards.after_trimming(replace(idle, **lost), now)


def test_a_shard_may_vanish_only_if_it_was_closed_before_the_copy():
    old = Shard(SINCE, is_old=True)
    assert shards.after_vanishing(old, SINCE + 60).has_ended

    for shard, now in ((Shard(SINCE), SINCE + 60), (old, SINCE + DAY)):
        with pytest.raises(NeedsDecision):
            shards.after_vanishing(shard, now)
