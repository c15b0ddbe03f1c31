"""What a gateway remembers of index keys is recent, and bounded in bytes."""

import tracemalloc

import pytest

from stator_node.engine.cluster_client.recent_index_keys import (
    KEPT_SECONDS,
    NOTES_MAX,
    RecentIndexKeys,
)

INDEX = b"\0\0\0\7"


def key(number):
    return INDEX + number.to_bytes(8)


def sources(recent, prefix, now):
    return [[*changed.sources] for changed in recent.changed(prefix, now)]


def test_a_key_has_the_sources_of_its_own_recent_changes_and_of_unknown_ones():
    recent = RecentIndexKeys()
    recent.note([key(1)], [10], 5)
    recent.note([key(1), key(2)], [20], 5.25)
    assert (sources(recent, key(1), 5.25), sources(recent, key(3), 5.25)) == ([[10, 20]], [])
    recent.note([INDEX], [30], 5 + KEPT_SECONDS)
    assert sources(recent, key(1), 5.5) == [[20], [30]]
    assert sources(recent, key(1), 5.25 + KEPT_SECONDS) == [[30]]


@pytest.mark.long
def test_a_flood_of_keys_takes_under_ten_megabytes_and_leaves_the_newest():
    recent = RecentIndexKeys()
    tracemalloc.start()
    for number in range(2 * NOTES_MAX):
        recent.note([key(number)], [2**63 + number], number / 10**6)
    size, _ = tracemalloc.get_traced_memory()
    tracemalloc.stop()
    assert size < 10**7
    assert sources(recent, key(NOTES_MAX), 0.1) and not sources(recent, key(NOTES_MAX - 1), 0.1)
