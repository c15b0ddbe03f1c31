"""Volumes shrink only if the data fits."""

from dataclasses import replace

import pytest

from pool_plans import applied_sets, kinds, reasons
from samples.sample_pool import GIBIBYTE, a_pool, observed, with_claim, with_node
from stator_operator.kubernetes.event_reasons import changes
from stator_operator.pools.planning.plan import plan
from stator_operator.pools.status import pool_status

SMALLER = a_pool(volume={"size": "4Gi"})
WHOLE = observed(SMALLER)
POD = "default-zone-2-0"


@pytest.mark.parametrize(
    "world, advice",
    [
        (with_node(WHOLE, POD, used_bytes=3 * GIBIBYTE + 1), "5Gi, or add pods"),
        (with_node(WHOLE, POD, folder_bytes=6 * GIBIBYTE), "8Gi, or add pods"),
        (replace(WHOLE, largest_partition_bytes=6 * GIBIBYTE), "8Gi"),
    ],
)
def test_a_size_too_small_for_the_data_changes_nothing_and_gets_a_warning(world, advice):
    conditions = pool_status(SMALLER, world, plan(SMALLER, world), {}, "now")["conditions"]
    (event,) = [each for each in changes([], conditions) if each.type == "Warning"]

    assert (conditions[0]["status"], event.reason) == ("False", "VolumeTooSmall")
    assert event.message.endswith(f"set spec.volume.size to at least {advice}")
    assert reasons(SMALLER, world) == ["VolumeTooSmall"]
    assert kinds(SMALLER, world) == []
    assert list(applied_sets(SMALLER, world).values()) == [1, 1, 1]


def test_data_fits_up_to_three_quarters_of_all_pods_of_a_zone():
    world = with_node(WHOLE, POD, used_bytes=6 * GIBIBYTE)

    assert reasons(replace(SMALLER, pods_per_zone=2), world) == []


def test_kept_tables_need_not_fit():
    sizes = {"used_bytes": 6 * GIBIBYTE, "folder_bytes": 7 * GIBIBYTE, "kept_bytes": 5 * GIBIBYTE}

    assert "VolumeTooSmall" not in reasons(SMALLER, with_node(WHOLE, POD, **sizes))


def test_copies_on_their_way_to_a_spare_pod_are_not_counted_twice():
    world = with_claim(with_node(WHOLE, POD, folder_bytes=6 * GIBIBYTE), POD, is_spare=True)

    assert reasons(SMALLER, world) == []


def test_nothing_shrinks_while_the_size_of_the_data_is_unknown():
    assert kinds(SMALLER, replace(WHOLE, nodes=None)) == []
