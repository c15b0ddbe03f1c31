"""Where all Regions are one, signing for another Region escapes no Deny."""

import pytest

from stator_core.features.access.authorization.one_region import denied_in, evaluated_in
from support.access.policy_words import allow, deny, named, user

OWN, SIGNED = "us-east-1", "eu-west-2"


def tables_in(region):
    return f"arn:aws:dynamodb:{region}:*:table/*"


@pytest.mark.parametrize(
    "statement, region",
    [
        (allow(), OWN),
        (allow(Resource=tables_in("*")), OWN),
        (allow(Resource=tables_in("eu-*")), SIGNED),
        (allow(Condition={"StringEquals": {"aws:RequestedRegion": SIGNED}}), SIGNED),
    ],
)
def test_the_signature_counts_only_for_a_policy_that_was_written_for_its_region(statement, region):
    assert evaluated_in(user(statement), OWN, SIGNED) == region


def test_an_account_policy_that_names_the_servers_region_decides_alone():
    bound = named(deny(Resource=tables_in(OWN)))
    caller = user(allow(Resource=tables_in(SIGNED)), account_policies=(bound,))

    assert evaluated_in(caller, OWN, SIGNED) == OWN


def test_each_deny_gives_a_region_that_it_matches():
    denials = [deny(Resource=tables_in(each)) for each in (SIGNED, SIGNED, "ap-*-?", "*")]
    others = allow(Resource=tables_in(OWN)), deny(Resource=None, NotResource=tables_in(OWN))

    assert denied_in(user(*denials, *others)) == [SIGNED, "ap--x"]
