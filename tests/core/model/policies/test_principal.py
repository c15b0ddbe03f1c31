"""The context keys that follow from who the caller is."""

from stator_core.model.policies.principal import administrator
from support.access.policy_words import ROLE, USER, session, user


def test_the_principals_arn_is_a_users_own_and_a_sessions_role():
    assert [each.keys["aws:principalarn"] for each in (user(), session())] == [USER, ROLE]


def test_an_administrator_is_the_account():
    known = administrator("42").keys
    assert (known["aws:principaltype"], known["aws:userid"]) == ("Account", "42")
