"""Which parts of a spec change its table, which are withheld, and which only follow it."""

from itertools import count

import pytest

from stator_core.features.global_tables.membership import membership
from stator_core.features.operator_api.specs import edits, losses, parts
from stator_core.features.operator_api.specs.desired_table import parse
from stator_core.features.operator_api.specs.holder import Claim, Holder, Origin, TableSpec
from stator_core.model.replicas.agreement import Member, State
from stator_core.model.tables.table import TimeToLive
from stator_core.requests.tables import create_table
from support.access.access_policies import allow, deny, document
from support.table_bodies import attributes, create_body, index

PLAIN = create_body()
EXPIRING = create_body(TimeToLiveSpecification={"AttributeName": "ends", "Enabled": True})
INDEXED = create_body(
    AttributeDefinitions=attributes(pk="S", a="S"), GlobalSecondaryIndexes=[index("by-a", "a")]
)
TAGS = {"Tags": [{"Key": "team", "Value": "red"}]}
DENIED, ALLOWED, OTHER = (
    create_body(ResourcePolicy=document(effect(f"dynamodb:{action}", Principal="*")))
    for effect, action in ((deny, "Scan"), (allow, "Scan"), (deny, "Query"))
)


def table_of(body):
    table = create_table.parse(body).table(count(1), "id", 0.0, "us-east-1", "1" * 12)
    return table.changed(status="ACTIVE", time_to_live=TimeToLive("ends", "DISABLED", 0.0))


def judged(body, before, table, origin=Origin.EDITED, mirrored=(), waiting=(), withheld=()):
    claim = Claim("", "music", 2, "", "id", origin, mirrored=parts.digests(body, mirrored))
    holder = Holder("", "music", "u1", table_id="id", withheld=withheld)
    known = TableSpec("u1", 1, before, edits=dict.fromkeys(waiting, 0))
    edited, held = edits.judge(body, parse(body), claim, known, holder, table)
    return edits.Judged(sorted(edited), held)


def replica(body, fact, value, author, when=20):
    """A replica that has joined at 10 s, and one fact of its agreement."""
    table = table_of(body)
    agreement = membership.founded(table, "own", "west", "", 10)
    agreement.add(Member("other", "east", "", "id-2", "own", True, 10_000, State.ACTIVE))
    agreement.facts[fact] = [when * 1000, author, value]
    return membership.described(table, agreement, {}, 30)


def test_only_what_differs_from_the_spec_before_is_an_edit():
    found = judged(PLAIN | TAGS, PLAIN, table := table_of(INDEXED))

    assert found == (["Tags:team"], [])
    assert edits.to_change(parse(PLAIN | TAGS), table, *found) == {"Tags:team"}
    assert edits.to_mirror(parse(PLAIN | TAGS), table, *found) == {"Index:by-a"}


def test_an_index_of_another_shape_is_mirrored_in_two_writes():
    other = INDEXED | {"AttributeDefinitions": attributes(pk="S", a="N")}

    first = edits.mirrored(INDEXED, table_of(other), ["Index:by-a"])

    assert (first, edits.mirrored(first, table_of(other), ["Index:by-a"])) == (PLAIN, other)


def test_a_mirrored_value_is_no_edit_and_ends_one_that_waits():
    mirrored = {"mirrored": [parts.TIME_TO_LIVE], "waiting": [parts.TIME_TO_LIVE, "Tags:old"]}

    assert judged(EXPIRING | TAGS, PLAIN, table_of(PLAIN), **mirrored).edits == [
        "Tags:old",
        "Tags:team",
    ]


def test_an_object_that_the_operator_has_made_from_a_table_changes_nothing_of_it():
    assert judged(EXPIRING, INDEXED, table_of(DENIED), Origin.MIRRORED) == ([], [])


def test_an_old_copy_lifts_no_deny_until_a_person_edits_the_policy():
    table, kept = table_of(DENIED), {"withheld": [losses.POLICY]}

    assert judged(ALLOWED, DENIED, table, Origin.OUTDATED) == ([], [losses.POLICY])
    assert judged(ALLOWED | TAGS, ALLOWED, table, **kept) == (["Tags:team"], [losses.POLICY])
    assert edits.to_mirror(parse(ALLOWED), table, [], [losses.POLICY]) == set()
    assert judged(OTHER, ALLOWED, table, **kept) == ([parts.POLICY], [])
    assert judged(ALLOWED, ALLOWED, table, Origin.CONFIRMED, **kept) == ([parts.POLICY], [])


@pytest.mark.parametrize(
    "author, when, withheld", [("other", 20, True), ("own", 20, False), ("other", 10, False)]
)
def test_a_loss_is_withheld_where_it_undoes_what_another_region_has_set_since_the_joining(
    author, when, withheld
):
    switched_off = replica(PLAIN, "expires_by:", None, author, when)
    added = replica(INDEXED, "index:by-a", {"schema": []}, author, when)

    assert judged(EXPIRING, PLAIN, switched_off).withheld == [losses.EXPIRY] * withheld
    assert judged(PLAIN, INDEXED, added).withheld == ["delete index by-a"] * withheld


def test_an_edit_that_another_region_has_made_too_is_not_withheld():
    behind = replica(INDEXED, "index:by-a", None, "other")

    assert judged(PLAIN, INDEXED, behind) == (["Index:by-a"], [])


@pytest.mark.parametrize("arrived_at, remains", [(19_000, False), (20_000, True)])
def test_an_edit_ends_when_another_region_sets_its_part_afterwards(arrived_at, remains):
    table, waiting = replica(PLAIN, "expires_by:", None, "other"), {parts.TIME_TO_LIVE: arrived_at}

    assert edits.remaining(parse(EXPIRING), table, waiting) == (waiting if remains else {})


def test_only_a_change_that_can_take_two_steps_has_final_settings():
    assert edits.final_settings(parse(EXPIRING), parts.TIME_TO_LIVE) == {"expires_by:": "ends"}
    assert edits.final_settings(parse(INDEXED), "Index:by-a")["index:by-a"]["types"] == {"a": "S"}
    assert set(edits.final_settings(parse(PLAIN), "Index:by-a").values()) == {None}
    assert edits.final_settings(parse(PLAIN), parts.MODE) == {}
