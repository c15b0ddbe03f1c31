"""Where the control store's records lie in the system partition."""

import pytest

from stator_core.engine.partitions import state as partition_state
from stator_core.engine.system_partition import records
from stator_core.engine.system_partition.head import HEAD_KEY
from stator_core.engine.system_partition.records import Section
from stator_core.features.monitoring.cloudwatch import history_format


def test_version_1_keeps_its_bytes():
    key = records.stored_key(b"table/Music")
    assert key.hex() == "000000000217bac2bdfd49e27461626c652f4d75736963"
    assert (
        records.stored_value(key, b"{}").hex()
        == "0018a37d433f7578010000000000000000000000000000027b7d"
    )
    assert HEAD_KEY.hex() == "0000000000c86b9468b1f07768656164"


@pytest.mark.parametrize(
    "name, section",
    [
        (b"account/users/ann", Section.ACCOUNT),
        (b"head", Section.RECORDS),
        (history_format.size_key(7), Section.RECORDS),  # `History` reads them when it is made.
        (history_format.points_prefix(7) + b"[]", Section.MINUTES),
        (history_format.SERIES + b"[]", Section.MINUTES),
    ],
)
def test_a_record_lies_in_its_section_and_in_the_partition(name, section):
    key, (start, end) = records.stored_key(name), records.bounds(section)
    first, last = records.first_state(("a", "b", "c")).item_bounds()
    assert first <= start <= key < end <= last
    assert records.name_of(key) == name


def test_the_first_state_is_that_of_any_partition():
    state = records.first_state(("a", "b", "c"))
    assert partition_state.from_json(partition_state.to_json(state)) == state
    assert not state.is_of_index
