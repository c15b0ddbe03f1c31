"""What another Region answers about a table can refuse a request, but never allow it."""

import orjson
import pytest

from stator_core.errors import ServiceUnavailable
from stator_core.features.access.authorization.lookups import Away, Resource, completed, found_of
from stator_core.features.access.authorization.required import PEERS, TABLE, Lookup, Permission

LOOKUP = Lookup("us-west-1", TABLE, "Music")
ARN = "arn:aws:dynamodb:us-west-1:111122223333:table/Music"
THEIRS = Resource(ARN.replace("1111", "9999"), (("team", "a"),), "policy")


def needs(found, is_implied=False):
    need = Permission(
        "dynamodb:UpdateTable", ARN, is_known=False, lookup=LOOKUP, is_implied=is_implied
    )
    return list(completed([need], {LOOKUP: found}, "111122223333"))


def test_its_policy_counts_only_where_no_allow_is_needed():
    assert [(it.resource, it.tags, it.policy, it.is_implied) for it in needs([THEIRS])] == [
        (ARN, THEIRS.tags, None, False),
        (*THEIRS[:3], True),
    ]


@pytest.mark.parametrize("found, is_known", [([], True), (None, False)])
def test_a_permission_is_still_needed_without_a_table_or_an_answer(found, is_known):
    assert [(it.resource, it.is_known) for it in needs(found)] == [(ARN, is_known)]


def test_a_region_that_is_away_stops_only_a_request_that_names_it():
    (implied,) = needs(Away("cut off"), is_implied=True)
    assert implied.is_unanswered and not implied.is_known
    with pytest.raises(ServiceUnavailable, match="cut off"):
        needs(Away("cut off"))


def test_peers_count_in_the_callers_account_and_must_be_known():
    lookup = LOOKUP._replace(region="eu-west-1", kind=PEERS)
    need = Permission("dynamodb:UpdateTable", "*", is_known=False, lookup=lookup, is_implied=True)

    def peers(found):
        each = completed([need], {lookup: found}, "111122223333")
        return [(it.resource, it.is_known, it.is_unanswered) for it in each]

    assert peers([THEIRS]) == [(ARN, False, False)]
    assert peers([]) == peers(None) == []
    with pytest.raises(ServiceUnavailable, match="cut off"):
        peers(Away("cut off"))


@pytest.mark.parametrize("keys", [(), (("a", "b"),)])
def test_a_resource_is_sent_with_its_keys(keys):
    resource = THEIRS._replace(keys=keys)

    sent = orjson.loads(orjson.dumps(tuple(resource)))

    assert found_of([sent]) == [resource]
