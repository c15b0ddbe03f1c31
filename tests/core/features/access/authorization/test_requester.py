"""What a job decides from the record is what the gateway would have decided."""

from dataclasses import replace

import orjson
import pytest

from stator_core.errors import ValidationException
from stator_core.features.access.authorization.requester import (
    MEMBER,
    Requester,
    facts_of,
    with_requester,
)
from support.access.access_policies import allow, deny, user

ACCOUNT = "123456789012"
THEIRS = "arn:aws:s3:::b/theirs/*"
FREE = user(ACCOUNT, allow())
BOUND = user(ACCOUNT, allow(), deny("s3:*", THEIRS))
ONLY_MINE = user(ACCOUNT, allow("s3:GetObject", "arn:aws:s3:::b/${aws:username}/*"))
FROM_HERE = {"IpAddress": {"aws:SourceIp": "10.0.0.0/8"}}


def stored(*principals):
    body = {}
    for each in principals:
        body = with_requester(body, each, {"aws:sourceip": "10.0.0.1", "aws:useragent": None})
    return Requester(orjson.loads(orjson.dumps(facts_of(body)))["requester"])


@pytest.mark.parametrize(
    "principals",
    [
        [BOUND],
        [ONLY_MINE],
        [replace(FREE, boundary=ONLY_MINE.policies[0])],
        [replace(FREE, session_policies=BOUND.policies)],
        [user(ACCOUNT, allow(), deny("s3:GetObject", THEIRS, Condition=FROM_HERE))],
        [replace(FREE, account_policies=BOUND.policies)],
        [replace(FREE, account_policies=ONLY_MINE.policies)],
        [FREE, BOUND],
    ],
    ids=[
        "deny",
        "variable",
        "boundary",
        "session",
        "address",
        "account deny",
        "account allow",
        "sent by the client",
    ],
)
def test_each_kind_of_policy_holds_for_each_object(principals):
    requester = stored(*principals)

    assert requester.refusal("GetObject", "b", "ann/a") is None
    assert "s3:GetObject on resource: arn:aws:s3:::b/theirs/a " in requester.refusal(
        "GetObject", "b", "theirs/a"
    )


def test_a_session_that_says_nothing_of_s3_allows_nothing_there():
    narrow = replace(FREE, session_policies=user(ACCOUNT, allow("dynamodb:*")).policies)

    assert "no session policy" in stored(narrow).refusal("GetObject", "b", "a")


def test_listing_and_the_log_need_no_allow_but_obey_a_deny():
    below = {"StringLike": {"s3:prefix": "theirs*"}}
    denied = stored(user(ACCOUNT, deny("s3:ListBucket", Condition=below), deny("s3:PutObject")))

    assert denied.denial_of_listing("b", "ann") is None and denied.denial_of_listing("b", "theirs")
    assert stored(ONLY_MINE).denial("PutObject", "b", "a") is None
    assert denied.denial("PutObject", "b", "a")


@pytest.mark.parametrize("sent", ["x", [1], {}, {"version": 2}])
def test_a_record_that_cannot_be_read_is_refused(sent):
    with pytest.raises(ValidationException):
        facts_of({MEMBER: sent})
