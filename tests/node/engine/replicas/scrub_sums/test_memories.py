"""A pod's memories of buckets stay within their bytes, and last while sizes drift."""

import pytest

from stator_node.engine.replicas.scrub_sums import memories

BYTES_MAX = 20_000


@pytest.fixture
def pod(monkeypatch):
    monkeypatch.setattr(memories, "POD_BYTES_MAX", BYTES_MAX)
    return memories.Memories()


def scrub_all(pod, items):
    """Return how many replicas had a memory."""
    count = 0
    for partition_id in reversed(range(len(items))):
        memory = pod.for_scan(partition_id, items[partition_id], sum(items))
        count += any(memory)
        pod.keep(partition_id, b"\1" * len(memory))
        assert sum(map(len, pod._kept.values())) <= BYTES_MAX
    return count


def test_a_memory_outlasts_a_small_change_of_its_share(pod):
    assert [scrub_all(pod, [size, 10_000]) for size in (10_000, 11_000, 9_000)] == [0, 2, 2]


def test_new_replicas_get_room_once_the_others_have_been_scrubbed(pod):
    scrub_all(pod, [10_000] * 2)

    assert [scrub_all(pod, [10_000] * 4) for _ in range(3)] == [0, 2, 4]
