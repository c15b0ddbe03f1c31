"""What a zone needs, from its nodes' figures."""

from __future__ import annotations

from dataclasses import replace

import pytest

from samples.sample_pool import GIBIBYTE, a_pool, observed
from scaling_world import scaling
from stator_operator.pools.planning.auto_scaling import Memory, scale
from stator_operator.pools.planning.demand import (
    Demand,
    History,
    Sample,
    sampled,
    shared_disks,
)
from stator_operator.pools.planning.scaling_record import record_of


def sample(spec: dict[str, object], **figures: float) -> Sample:
    """Of a pool with two pods in each zone, all alike."""
    pool = a_pool(**{"autoScaling": scaling(), **spec})
    seen = observed(pool, pods=2)
    seen = replace(seen, nodes=tuple(replace(each, **figures) for each in seen.nodes))
    return sampled(History(), pool, seen, 0.0).samples[0]


@pytest.mark.parametrize("request_, pods", [("500m", 4), ("1", 2), ("4", 2), ("0", 2)])
def test_a_pod_counts_for_its_request_and_at_most_for_one_core(request_: str, pods: int) -> None:
    found = sample({"resources": {"requests": {"cpu": request_}}}, cores=0.7)

    assert found.load["zone-1"].pods == pytest.approx(pods)


def test_operations_count_where_they_have_a_target() -> None:
    figures = {"cores": 0.0, "operations_per_second": 300.0}
    found = sample({"autoScaling": scaling(targetOperationsPerSecond=200)}, **figures)

    assert found.load["zone-1"].pods == 3
    assert sample({}, **figures).load["zone-1"].pods == 0


@pytest.mark.parametrize(
    "disk, folder, fullness",
    [(10, 6, 0.6), (500, 6, 0.6), (10, 1, 0.2), (500, 0, 0.2), (0, 0, 0.2)],
)
def test_all_files_of_a_pod_count_and_those_of_others_do_not(disk, folder, fullness) -> None:
    sizes = {"disk_bytes": disk * GIBIBYTE, "folder_bytes": folder * GIBIBYTE}
    found = sample({}, used_bytes=GIBIBYTE, free_bytes=4 * GIBIBYTE, **sizes)

    assert found.disk["zone-1"].pods == pytest.approx(2 * fullness / 0.6)


def decided(**figures):
    """The pods of a zone and the condition's reason, after one look at a pool of small size."""
    pool = a_pool(autoScaling=scaling())
    seen = observed(pool)
    seen = replace(seen, nodes=tuple(replace(each, cores=0.0, **figures) for each in seen.nodes))
    scaled = scale(pool, seen, record_of(pool, seen, {}), Memory(), 0.0)
    return scaled.record.pods["zone-1"], scaled.condition.reason


@pytest.mark.parametrize("disk", [5, 10, 12, 500])
def test_a_pool_without_data_does_not_grow_on_a_disk_that_others_have_filled(disk) -> None:
    figures = {"used_bytes": 0, "free_bytes": GIBIBYTE, "disk_bytes": disk * GIBIBYTE}

    assert decided(**figures) == (1, "WithinTargets")


def test_a_full_disk_that_all_pods_share_is_reported_and_gets_no_pod() -> None:
    sizes = {"folder_bytes": 3 * GIBIBYTE, "free_bytes": GIBIBYTE, "disk_bytes": 10 * GIBIBYTE}

    assert decided(disk_id="one", **sizes) == (1, "DiskShared")


def test_full_folders_with_quotas_on_one_disk_get_more_pods() -> None:
    sizes = {"folder_bytes": 9 * GIBIBYTE, "free_bytes": GIBIBYTE, "disk_bytes": 10 * GIBIBYTE}

    assert decided(disk_id="one", **sizes)[0] == 2


def test_a_clock_that_is_set_back_or_a_new_zone_begins_the_history_anew() -> None:
    pool = a_pool(autoScaling=scaling())
    wider = replace(pool, zones=(*pool.zones, "zone-4"))
    history = sampled(sampled(History(), pool, observed(pool), 100.0), pool, observed(pool), 115.0)

    assert len(history.samples) == 2
    assert len(sampled(history, pool, observed(pool), 50.0).samples) == 1
    assert len(sampled(history, wider, observed(wider), 130.0).samples) == 1


def test_the_time_in_which_a_zone_is_silent_does_not_count_as_quiet() -> None:
    pool = a_pool(autoScaling=scaling())
    seen = observed(pool)
    nodes = tuple(replace(each, cores=0.0) for each in seen.nodes)

    assert sampled(History(), pool, replace(seen, nodes=nodes), 5.0).whole_since == 5.0
    assert sampled(History(), pool, replace(seen, nodes=nodes[1:]), 5.0).whole_since is None


SIZING = a_pool(autoScaling=scaling())


def seen_with(pods=1, **figures):
    seen = observed(SIZING, pods)
    return replace(
        seen, nodes=tuple(replace(each, **{"cores": 0.1} | figures) for each in seen.nodes)
    )


def test_a_load_counts_once_it_has_lasted_long_enough_in_all():
    history = History(
        tuple(Sample(at, 10, {"z": Demand(pods)}, {}) for at, pods in enumerate((9, 3, 1, 2)))
    )
    assert [history.load_reached("z", it, 0).pods for it in (10, 11, 20, 30, 31)] == [3, 2, 2, 1, 0]
    assert (history.seconds_over("z", 2), History().fullest("z")) == (20, 0)


@pytest.mark.parametrize(
    "now, seen, seconds, whole_since",
    [
        (0, seen_with(is_heard=False), [0], 0),
        (4, seen_with(), [0, 4], 0),
        (120, seen_with(), [0, 30], 0),
        (121, seen_with(), [0, 30], 121),
        (9, seen_with(is_heard=False), [0, 9], None),
        (9, observed(SIZING, nodes=None), [0], 0),
        (3_600, seen_with(), [30], 3_600),
    ],
)
def test_a_history_is_whole_since_its_last_gap_or_silent_zone(now, seen, seconds, whole_since):
    history = sampled(sampled(History(), SIZING, seen_with(), 0), SIZING, seen, now)
    assert ([each.seconds for each in history.samples], history.whole_since) == (
        seconds,
        whole_since,
    )


def test_while_replicas_move_the_load_grows_only_with_the_clients_operations():
    history = sampled(History(), SIZING, seen_with(operations_per_second=100), 0)
    copying = replace(seen_with(cores=0.9, operations_per_second=300), moving=1)
    before, after = (it.load["zone-1"].pods for it in sampled(history, SIZING, copying, 9).samples)
    assert after == pytest.approx(2 * before)


@pytest.mark.parametrize("pods", [1, 2])
def test_the_cause_names_the_mean_fullness_of_a_zones_volumes(pods):
    (found,) = sampled(History(), SIZING, seen_with(pods), 0).samples
    assert "are 10% full" in found.disk["zone-1"].cause


def test_a_disk_is_shared_by_two_nodes_that_answer_and_see_each_others_files():
    one, other, _ = seen_with(disk_id="d", disk_bytes=250, free_bytes=100, folder_bytes=100).nodes
    assert shared_disks([one, other]) == [[one, other]]
    for change in ({"is_heard": False}, {"free_bytes": 101}):
        assert shared_disks([one, replace(other, **change)]) == []
