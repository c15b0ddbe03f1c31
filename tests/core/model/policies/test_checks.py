"""Resources and conditions with variables, and conditions on a key that has several values."""

import pytest

from stator_core.model.policies.decisions import AccessRequest, decide
from support.access.policy_words import GET, TABLE, allow, user

KEY = "aws:resourcetag/team"
OF_THE_TEAM = TABLE.replace("Users", "${aws:ResourceTag/team}")


def allows(principal, value):
    return decide(
        principal, AccessRequest(GET, TABLE, {KEY: value, "aws:useragent": "Users"})
    ).allowed


@pytest.mark.parametrize(
    "statement, is_negated",
    [
        (allow(Resource=OF_THE_TEAM), False),
        (allow(Resource=None, NotResource=OF_THE_TEAM), True),
        (allow(Condition={"StringLike": {"aws:UserAgent": "${aws:ResourceTag/team}"}}), False),
    ],
)
def test_a_variable_is_filled_in_for_each_request_and_is_no_wildcard(statement, is_negated):
    principal = user(statement)

    matches = [allows(principal, it) != is_negated for it in ("Users", "Other", "*", "Users")]

    assert matches == [True, False, False, True]


@pytest.mark.parametrize("values, is_among", [(("b", "a"), True), (("b", "c"), False)])
def test_an_operator_and_its_negation_never_both_hold_for_several_values(values, is_among):
    assert allows(user(allow(Condition={"StringEquals": {KEY: "a"}})), values) is is_among
    assert allows(user(allow(Condition={"StringNotEquals": {KEY: "a"}})), values) is not is_among
