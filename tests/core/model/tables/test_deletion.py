"""What a descriptor records of its deletion."""

import pytest

from stator_core.model.tables.deletion import NO_END, Deletion


@pytest.mark.parametrize("kept_until, is_endless", [(None, False), (2e9, False), (NO_END, True)])
def test_only_a_kept_table_without_a_period_is_endless(kept_until, is_endless):
    assert Deletion(1.0, "REQUESTED", "", kept_until).is_endless == is_endless
