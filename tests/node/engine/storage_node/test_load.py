"""The rates of a window, and when samples stand in for walks."""

import pytest

from stator_node.engine.storage_node.load import Load
from stator_node.engine.tables.range_count import Count, RangeSize, Sample

SEEN = RangeSize(3, 300)
WHOLE, PARTIAL = Sample(SEEN, True), Sample(SEEN, False)


def test_a_window_turns_counts_into_rates_without_the_writes_of_a_restore():
    load = Load(window_start=10.0, operations=40, writes=400, extra_reads=20.0)

    load.begin_window(30.0)

    assert (load.rate, load.write_rate, load.extra_rates) == (2.0, 2.0, (1.0, 0.0))
    assert (load.operations, load.writes, load.window_start) == (0, 0, 30.0)


@pytest.mark.parametrize(
    "changed, needs_none",
    [
        ({}, True),
        ({"sample": PARTIAL}, False),
        ({"local_samples": {"by-date": PARTIAL}}, False),
        ({"sampled": (None, 8)}, False),
        ({"was_being_filled": True}, False),
    ],
)
def test_only_a_partition_that_its_last_sample_has_covered_needs_no_walks(changed, needs_none):
    load = Load(**{"sample": WHOLE, "sampled": (None, 7)} | changed)

    load.take_count(Count(SEEN, 330, 5), load.sample, 7, now=1.0)

    assert (load.size_bytes, load.byte_median, load.figures) == (330, 5, SEEN)
    assert load.needs_no_walks is needs_none
