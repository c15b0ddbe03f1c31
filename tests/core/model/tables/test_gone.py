"""The record of what is gone forgets nothing, and does not grow with the deletions."""

from hypothesis import given
from hypothesis import strategies as st

from stator_core.model.tables.gone import GoneIdentifiers


@given(st.lists(st.lists(st.integers(1, 30), max_size=4), max_size=12))
def test_it_has_exactly_what_was_added_in_a_range_for_each_run(deletions):
    gone, added = GoneIdentifiers(), {each for some in deletions for each in some}
    for identifiers in deletions:
        gone = gone.including(identifiers)

    assert {each for each in range(33) if each in gone} == added
    assert len(gone.ranges) == sum(each - 1 not in added for each in added)
