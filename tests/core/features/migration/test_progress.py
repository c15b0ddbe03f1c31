"""The stored progress and its states."""

from __future__ import annotations

import random
import zlib
from dataclasses import replace

import pytest

from stator_core.features.migration.comparison import Tally
from stator_core.features.migration.failure import NeedsDecision
from stator_core.features.migration.lineage import ENDED_MAX
from stator_core.features.migration.progress import SCAN, Part, Progress, State, decode, encode
from stator_core.features.migration.shards import Shard

READY = Progress(
    "from",
    "into",
    "stream",
    SCAN,
    100.0,
    [Part(7, None, is_done=True)],
    shards={"a": Shard(130.0, sequence="5")},
    last_write_at=110.0,
    comparison=Tally(7, is_complete=True),
)
VERSION_2 = (
    b'{"source":"from","target":"into","stream":"stream","origin":"a Scan","since":100.0,'
    b'"parts":[{"items":7,"position":null,"is_done":true}],"items_expected":0,'
    b'"shards":{"a":[130.0,false,true,false,"5",0.0]},"ended":[],"passed_over":{},"changes":0,'
    b'"last_write_at":110.0,"comparison":{"items":7,"changed":0,"repaired":0,"differences":0,'
    b'"examples":[],"is_complete":true,"awaited":0},"last_comparison":null,"source_ahead":0.0,'
    b'"notes":[],"finished_at":null}'
)


def test_the_stored_form_is_fixed():
    stored = encode(READY)

    assert (stored[0], zlib.decompress(stored[1:])) == (2, VERSION_2)
    assert decode(stored) == READY


def test_two_thousand_busy_shards_take_far_less_than_an_item():
    """Sequence numbers have their greatest length, and nothing in them repeats."""
    chance = random.Random(1)
    moment = lambda: 1.8e9 + chance.uniform(0, 4 * 3600)
    name = lambda: f"shardId-{int(moment() * 1000):020}-{chance.getrandbits(32):08x}"
    sequence = lambda: str(chance.randrange(10**39, 10**40))
    shards = {
        name(): Shard(moment(), sequence=sequence(), sequence_time=moment() // 1)
        for _ in range(2000)
    }

    ended, passed_over = [name() for _ in range(ENDED_MAX)], {name(): 1.8e9 for _ in shards}

    stored = encode(replace(READY, shards=shards, ended=ended, passed_over=passed_over))

    assert len(stored) < 150_000


def test_every_damaged_byte_and_every_cut_is_refused():
    stored = encode(READY)
    for at in range(len(stored)):
        for damaged in (stored[:at], stored[:at] + bytes([stored[at] ^ 1]) + stored[at + 1 :]):
            with pytest.raises(NeedsDecision, match="damaged"):
                decode(damaged)
    with pytest.raises(NeedsDecision, match="has version 3"):
        decode(b"\x03" + stored[1:])


@pytest.mark.parametrize(
    "members, state",
    [
        ({"parts": [Part(7)]}, State.COPYING),
        ({"comparison": None}, State.CATCHING_UP),
        ({"comparison": Tally(3)}, State.COMPARING),
        ({"comparison": Tally(7, differences=1, is_complete=True)}, State.DIFFERENT),
    ],
)
def test_each_state_before_ready_is_shown_with_the_lag(members, state):
    progress = replace(READY, **members)

    assert progress.state is state
    assert progress.line(132).startswith(state) and "lag 2.0 s" in progress.line(132)


@pytest.mark.parametrize("given", [("x", "into", SCAN), ("from", "x", SCAN), ("from", "into", "x")])
def test_the_progress_of_another_migration_is_refused(given):
    with pytest.raises(NeedsDecision, match=r"another migration: .*, not x\."):
        READY.check_is_of(*given)
