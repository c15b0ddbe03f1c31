"""Which data keys may be deleted."""

from stator_core.model.evidence.keys import keys_unused


def test_a_key_must_be_unused_on_both_sides_of_the_sync():
    assert [each.number for each in keys_unused({1, 2}, {2, 3})] == [2]
