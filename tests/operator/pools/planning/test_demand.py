"""What a zone needs, from its nodes' figures."""

from __future__ import annotations

from dataclasses import replace

import pytest

from sample_pool import GIBIBYTE, a_pool, observed
from scaling_world import scaling
from stator_operator.pools.planning.auto_scaling import Memory, scale
from stator_operator.pools.planning.demand import History, Sample, sampled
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
