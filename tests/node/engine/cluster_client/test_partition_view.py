"""Which of the reported replicas a view believes."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import pytest

from stator_core.model.keys.key_format import HASH_SPACE
from stator_node.engine.cluster_client.catalog_copy import CatalogCopy
from stator_node.engine.cluster_client.partition_view import (
    REPORT_AGE_SECONDS_MAX,
)
from support.engine.scripted_links import (
    NODES,
    music,
    partition,
    redirect,
    replica,
)
from support.engine.scripted_view import Seen

HALF = HASH_SPACE // 2


@pytest.fixture
def seen() -> Seen:
    return Seen()


def test_of_two_leaders_the_one_of_the_later_term_is_believed(seen: Seen) -> None:
    table = music()
    descriptor = partition(table)

    view = seen.receive(
        n1=[replica(table, descriptor, leads=True, term=7)],
        n2=[replica(table, descriptor, leads=True, term=8)],
    )

    assert view.leader(descriptor) == "n2"


def test_a_leader_that_has_fallen_silent_is_soon_not_believed(seen: Seen) -> None:
    table = music()
    descriptor = partition(table)
    seen.receive(n1=[replica(table, descriptor, leads=True, term=7)])
    seen.view.hints.forget(1, "n1")

    seen.clock.advance(REPORT_AGE_SECONDS_MAX + 0.1)
    view = seen.receive(n2=[replica(table, descriptor)])

    assert view.leader(descriptor) is None
    assert view.partition_of(table.identifier, 0) == descriptor
    assert [node.node_id for node in view.fresh()] == ["n2"]


def test_newer_epochs_replace_what_older_replicas_still_say(seen: Seen) -> None:
    table = music()
    before = partition(table)
    left = partition(table, 1, 0, HALF, range_epoch=2)
    right = partition(table, 2, HALF, HASH_SPACE, range_epoch=2)

    view = seen.receive(
        n1=[replica(table, left, leads=True, term=2), replica(table, right, leads=True)],
        n2=[replica(table, before)],
    )

    assert view.partitions_of(table.identifier, 0, HASH_SPACE) == [left, right]


@pytest.mark.parametrize("old_is_led", [False, True])
def test_a_new_table_of_an_old_name_is_the_one_that_is_served(seen: Seen, old_is_led: bool) -> None:
    """The old one's replicas may be told of its end late; once they lead no more, they are old."""
    old, new = music(1), music(5)
    first, second = partition(old, 1), partition(new, 2)

    view = seen.receive(
        n1=[replica(old, first, leads=old_is_led), replica(new, second, leads=True)],
        n2=[replica(new, second), replica(old, first)],
        n3=[replica(old, first)],
    )

    assert view.serving("Music").identifier == 5
    assert view.partition_of(view.serving("Music").identifier, 0) == second


def test_the_leaders_description_goes_before_a_followers(seen: Seen) -> None:
    before = music()
    after = replace(before, deletion_protection=True)
    descriptor = partition(before)

    view = seen.receive(
        n1=[replica(before, descriptor)],
        n2=[replica(after, descriptor, leads=True)],
        n3=[replica(before, descriptor)],
    )

    assert view.serving("Music") == after


def test_a_report_that_cannot_be_read_takes_no_other_along(seen: Seen) -> None:
    table = music()
    descriptor = partition(table)
    garbled = [
        replica(table, descriptor) | {"descriptor": {"version": 99}},
        replica(table, descriptor) | {"table": {}},
        {"table": 7},
    ]

    view = seen.receive(n1=garbled, n2=[replica(table, descriptor, leads=True)])

    assert view.serving("Music") == table


def test_the_nearest_replicas_that_can_be_reached_come_first(seen: Seen) -> None:
    descriptor = partition(music())
    assert seen.view.nearest_first(descriptor) == ["n2", "n1", "n3"]
    assert seen.view.nearest(descriptor) == "n2"

    seen.links.down = {"n2"}
    assert seen.view.nearest_first(descriptor) == ["n1", "n3", "n2"]
    assert seen.view.nearest(descriptor) == "n1"

    seen.view.leave("n1")
    assert seen.view.nearest_first(descriptor) == ["n3", "n2", "n1"]
    assert seen.view.nearest(descriptor) == "n3"


def test_a_redirect_teaches_the_range_and_the_leader(seen: Seen) -> None:
    table = music()
    seen.receive(n1=[replica(table, partition(table), leads=True)])
    left = partition(table, 1, 0, HALF, range_epoch=2)

    seen.view.learn(redirect(left, "n3", term=4).body)

    assert seen.view.partition_of(table.identifier, 0) == left
    assert seen.view.leader(left) == "n3"
    seen.view.learn(redirect(left, None).body)
    assert seen.view.leader(left) == "n3"


@pytest.mark.parametrize("body", [b"", b"no JSON", b"{}", b"[]", b'{"descriptor": 1}'])
def test_a_redirect_that_cannot_be_read_teaches_nothing(seen: Seen, body: bytes) -> None:
    seen.view.learn(body)

    assert seen.view.maps == {}


def test_only_the_leader_that_is_named_is_forgotten(seen: Seen) -> None:
    table = music()
    descriptor = partition(table)
    view = seen.receive(n1=[replica(table, descriptor, leads=True)])

    view.hints.forget(1, "n2")
    assert view.leader(descriptor) == "n1"
    view.hints.forget(1, "n1")
    assert view.leader(descriptor) is None


def test_a_partition_counts_once_with_no_leader_with_two_and_with_one_that_has_just_started(
    seen: Seen,
) -> None:
    table = music()

    def says(count: int, size: int | None, **more: Any) -> list[dict[str, Any]]:
        figures = {"item_count": count, "item_bytes": size, "size_bytes": 999}
        return [replica(table, partition(table, 1, 0, HASH_SPACE), **more) | figures]

    def shown(*said: list[dict[str, Any]]) -> tuple[int, int]:
        counted = seen.receive(**dict(zip(NODES, said, strict=False))).statistics(table)
        return counted.item_count, counted.size_bytes

    assert shown(says(7, 70), says(7, 70)) == (7, 70)
    assert shown(says(8, 80, leads=True, term=2), says(7, 70, leads=True)) == (8, 80)
    assert shown(says(0, None, leads=True, term=3), says(8, 80, term=3)) == (8, 80)


def test_recorded_tags_hold_at_once_and_a_late_answer_does_not_undo_them(seen):
    table = music()
    view = seen.receive(n1=[replica(table, partition(table))], n2=[], n3=[])

    for revision in (2, 1):
        record = table.changed(tags=(("at", str(revision)),), revision=revision)
        view.learn_catalog(CatalogCopy([record], revision))

    assert view.serving("Music").tags == (("at", "2"),)


@pytest.mark.parametrize(
    "lost_ranges", [[(1, 0, HASH_SPACE)], [(1, 0, HALF), (2, HALF, HASH_SPACE)]]
)
def test_a_recovered_partitions_shards_replace_those_of_a_lost_node_with_a_longer_log(lost_ranges):
    seen, table = Seen(), music()
    lost = [partition(table, *each, range_epoch=2) for each in lost_ranges]
    seen.receive(n1=[replica(table, each) | {"applied": 90} for each in lost])
    seen.clock.advance(REPORT_AGE_SECONDS_MAX + 1)
    recovered = partition(table, nodes=("n2",), range_epoch=1_000_001)

    seen.receive(n2=[replica(table, recovered, leads=True, term=9) | {"applied": 20}])

    assert [each.descriptor for each in seen.view.feeds.values()] == [recovered]


def test_the_old_count_of_a_silent_leader_gives_way_to_one_that_was_just_fetched(seen):
    table = music()

    def says(count, **more):
        return [replica(table, partition(table), **more) | {"item_count": count, "item_bytes": 9}]

    seen.receive(n1=says(1, leads=True), n2=says(1))
    partial = [says(7)[0] | {"rebuilding": True}]
    assert seen.receive(n2=says(5000), n3=partial).statistics(table).item_count == 5000
