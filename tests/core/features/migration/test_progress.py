"""The stored progress, its states, and when it is safe to switch."""

from __future__ import annotations

import zlib
from dataclasses import replace

import pytest

from stator_core.features.migration.comparison import Tally
from stator_core.features.migration.failure import NeedsDecision
from stator_core.features.migration.progress import SCAN, Part, Progress, State, decode, encode
from stator_core.features.migration.shards import Shard

READY = Progress(
    "from",
    "into",
    "stream",
    SCAN,
    100.0,
    [Part(7, None, is_done=True)],
    shards={"a": Shard(None, 130.0, sequence="5")},
    last_write_at=110.0,
    comparison=Tally(7, is_complete=True),
)
VERSION_1 = (
    b'{"source":"from","target":"into","stream":"stream","origin":"a Scan","since":100.0,'
    b'"parts":[{"items":7,"position":null,"is_done":true}],"items_expected":0,'
    b'"shards":{"a":{"parent":null,"read_until":130.0,"is_old":false,"is_skipping":true,'
    b'"has_ended":false,"sequence":"5","sequence_time":0.0}},"changes":0,"last_write_at":110.0,'
    b'"comparison":{"items":7,"changed":0,"repaired":0,"differences":0,"examples":[],'
    b'"is_complete":true},"notes":[],"finished_at":null}'
)


def test_the_stored_form_is_fixed():
    stored = encode(READY)

    assert (stored[0], zlib.decompress(stored[1:])) == (1, VERSION_1)
    assert decode(b"\x01" + zlib.compress(VERSION_1)) == READY


def test_every_damaged_byte_and_every_cut_is_refused():
    stored = encode(READY)
    for at in range(len(stored)):
        for damaged in (stored[:at], stored[:at] + bytes([stored[at] ^ 1]) + stored[at + 1 :]):
            with pytest.raises(NeedsDecision, match="damaged"):
                decode(damaged)
    with pytest.raises(NeedsDecision, match="has version 2"):
        decode(b"\x02" + stored[1:])


@pytest.mark.parametrize(
    "members, state",
    [
        ({"parts": [Part(7)]}, State.COPYING),
        ({"comparison": None}, State.CATCHING_UP),
        ({"comparison": Tally(3)}, State.COMPARING),
        ({"comparison": Tally(7, differences=1, is_complete=True)}, State.DIFFERENT),
    ],
)
def test_it_is_not_safe_before_it_is_ready(members, state):
    progress = replace(READY, **members)

    assert progress.state is state and not progress.is_safe(0, 1)
    assert progress.line(132).startswith(state) and "lag 2.0 s" in progress.line(132)


def test_it_is_safe_after_quiet_since_the_last_write_and_since_the_user_asked():
    assert READY.is_safe(asked_at=105, quiet_seconds=20)
    assert not READY.is_safe(asked_at=105, quiet_seconds=21)
    assert not READY.is_safe(asked_at=125, quiet_seconds=10)


@pytest.mark.parametrize("given", [("x", "into", SCAN), ("from", "x", SCAN), ("from", "into", "x")])
def test_the_progress_of_another_migration_is_refused(given):
    with pytest.raises(NeedsDecision, match=r"another migration: .*, not x\."):
        READY.check_is_of(*given)
