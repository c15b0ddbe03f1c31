"""A key does not show its secret, and a member that might restrict it is never passed over."""

import pytest

from stator_core.features.access.accounts.entities import Key, entity_of

KEY = Key(name="AKIA", user="ann", secret="hush", is_active=False, ends=7)


def test_a_secret_is_stored_but_not_printed():
    assert entity_of("keys", "AKIA", KEY.members()) == KEY
    assert "hush" not in repr(KEY)


def test_a_member_of_a_later_release_is_refused():
    with pytest.raises(TypeError, match="only_from"):
        entity_of("keys", "AKIA", KEY.members() | {"only_from": "10.0.0.0/8"})
