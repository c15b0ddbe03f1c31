"""A forwarded request keeps all that a table's Deny can ask about its caller."""

from dataclasses import replace

import orjson
import pytest

from stator_core.errors import ValidationException
from stator_node.features.global_tables.links.callers import (
    decode_caller,
    encode_caller,
    is_stand_in,
)
from stator_node.interfaces import Caller
from support.access.policy_words import ACCOUNT, allow, session

CALLER = Caller("key", ACCOUNT, "eu-west-2")


def test_a_forwarded_attempt_keeps_its_age_and_whether_it_is_resent():
    attempt = replace(CALLER, is_resent=True, invoked_at=5.0)

    assert decode_caller(orjson.loads(orjson.dumps(encode_caller(attempt))), CALLER) == attempt


def test_the_stand_in_has_the_callers_names_and_keys():
    own = session(allow(), tags={"team": "a"})

    sent = orjson.dumps(encode_caller(replace(CALLER, principal=own)))
    there = decode_caller(orjson.loads(sent), CALLER).principal

    assert (there.arn, there.role_arn, there.keys) == (own.arn, own.role_arn, own.keys)
    assert is_stand_in(there) and not is_stand_in(own)


@pytest.mark.parametrize("principal", ["", "[]", 7, {}, '["Nobody", "", "", null, {}]'])
def test_a_caller_that_cannot_be_read_is_not_taken_for_the_administrator(principal):
    with pytest.raises(ValidationException, match="cannot be read"):
        decode_caller({"principal": principal}, CALLER)
