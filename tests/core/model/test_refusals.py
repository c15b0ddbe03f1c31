"""What a refused value says about the words that go around its message."""

import pytest

from stator_core.model.refusals import Family, ValueRefused


@pytest.mark.parametrize("family", Family)
def test_the_placeholder_is_named_only_if_the_value_has_no_single_type(family):
    expected = family in (Family.EMPTY_VALUE, Family.TWO_MEMBERS)

    assert ValueRefused(family, "new").names_the_placeholder is expected


def test_the_old_layer_has_the_new_text_unless_it_has_its_own():
    assert ValueRefused(Family.SET, "new").message_old == "new"
    assert ValueRefused(Family.SET, "new", "old").message_old == "old"
