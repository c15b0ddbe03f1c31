"""What two policies both permit."""

import itertools

import pytest

from stator_core.model.policies.documents import DENY_ALL, parse
from stator_core.model.policies.overlaps import narrowed, statements_of, text_of
from support.access.access_policies import allow, deny, document

TABLE = "arn:aws:dynamodb:us-east-1:123456789012:table/"
GET, PUT, SCAN = (f"dynamodb:{each}" for each in ("GetItem", "PutItem", "Scan"))


def but(action):
    return {"Effect": "Allow", "NotAction": action, "Resource": "*"}


def keys(operator, values):
    return allow(Condition={operator: {"dynamodb:LeadingKeys": values}})


CASES = [
    (allow(GET), allow([GET, PUT]), [allow(GET)]),
    (allow([GET, PUT]), allow([PUT, SCAN]), [allow(PUT)]),
    (
        allow("dynamodb:*", TABLE + "a"),
        allow("dynamodb:get*"),
        [allow("dynamodb:get*", TABLE + "a")],
    ),
    (allow(GET, TABLE + "a*"), allow(GET, TABLE + "ab*"), [allow(GET, TABLE + "ab*")]),
    (allow(GET, TABLE + "a?"), allow(GET, TABLE + "b*"), []),
    (allow(GET, TABLE + "a?"), allow(GET, TABLE + "a*"), [allow(GET, TABLE + "a?")]),
    (allow(GET), allow(PUT), []),
    (allow(), but(SCAN), [but(SCAN)]),
    (allow([GET, SCAN, "dynamodb:S*"]), but(SCAN), [allow(GET)]),
    (allow(GET), deny(GET), [deny(GET)]),
    (allow(), keys("ForAllValues:StringEquals", "a"), [keys("ForAllValues:StringEquals", "a")]),
    (
        keys("StringEquals", ["a", "b"]),
        keys("StringEquals", ["b", "c"]),
        [keys("StringEquals", "b")],
    ),
    (keys("StringEquals", "a"), keys("StringEquals", "b"), []),
]


@pytest.mark.parametrize("one, other, expected", CASES)
def test_the_overlap_is_the_same_in_either_order(one, other, expected):
    for own, others in itertools.permutations(([one], [other])):
        assert narrowed(own, others) == expected
    if expected:
        parse(text_of(expected), "identity", stored=True)


def test_exceptions_add_up():
    assert narrowed([but(GET)], [but(PUT)]) == [but([GET, PUT])]
    both = narrowed([keys("StringNotEquals", "a")], [keys("StringNotEquals", "b")])
    assert both == [keys("StringNotEquals", ["a", "b"])]


@pytest.mark.parametrize("own", ["*", {"AWS": ["ann", "bob"]}])
def test_only_the_principals_of_both_stay(own):
    others = [allow(Principal={"AWS": "bob"})]
    assert narrowed([allow(Principal=own)], others) == others
    assert narrowed([allow(Principal={"AWS": "ann"})], others) == []


def test_a_name_is_no_difference_and_what_cannot_be_read_denies():
    assert statements_of(document(allow([GET], Sid="a"))) == [allow(GET)]
    assert statements_of("{}") == [DENY_ALL]
