"""The policies of a table and its streams: revisions, and every refusal."""

from __future__ import annotations

from typing import Any

import pytest

from stator_core.errors import (
    LimitExceededException,
    PolicyNotFoundException,
    ResourceInUseException,
    ResourceNotFoundException,
    ValidationException,
)
from stator_core.model.policies.normal_form import normalized
from stator_core.model.tables.table import ResourcePolicy, Table
from stator_core.requests.tables.resource_policies import parse_delete, parse_get, parse_put
from support.access.access_policies import allow, deny, document
from support.table_bodies import NOW, active, create_body, created

TABLE = active(create_body()).changed(latest_stream_label="2")
ONE, OTHER = (normalized(document(each(Principal="*"))) for each in (allow, deny))
NOT_FOUND = "Resource-based policy not found for the provided ResourceArn: "


def put(table: Table, policy: str = ONE, path: str = "", **members: Any) -> tuple[Table, str]:
    request = parse_put({"ResourceArn": table.arn + path, "Policy": policy, **members})
    after, answer = request.put(table, 5.0)
    return after, answer["RevisionId"]


def test_only_another_document_gets_another_revision_though_the_clock_stands() -> None:
    table, first = put(TABLE, ExpectedRevisionId="NO_POLICY")
    assert put(table) == (table, first)

    table, second = put(table, OTHER, ExpectedRevisionId=first)

    assert (first, second) == ("5000", "5001")
    assert parse_get({"ResourceArn": TABLE.arn}).get(table) == {
        "Policy": OTHER,
        "RevisionId": second,
    }
    deletion = parse_delete({"ResourceArn": TABLE.arn})
    deleted, answer = deletion.delete(table, NOW)
    assert (deleted.changed(policy_deletions=()), answer) == (TABLE, {"RevisionId": second})
    assert deletion.delete(TABLE, NOW) == (TABLE, {})


def test_a_repeated_deletion_gets_the_revision_of_the_first():
    deletion = parse_delete({"ResourceArn": TABLE.arn})
    table, _ = deletion.delete(put(TABLE)[0], NOW + 20)
    revision = int((NOW + 20) * 1000)

    assert deletion.delete(table, NOW + 30) == (table, {"RevisionId": str(revision)})
    table, later = put(table)  # The clock has gone back.
    assert int(later) == revision + 1
    assert len(deletion.delete(table, NOW)[0].policy_deletions) == 1


@pytest.mark.parametrize(
    "has_one, expected, why",
    [
        (False, "1", "with revision id 1, but table Music has no associated policy."),
        (True, "1", "id 1, but the policy associated to target table Music has revision id 5000."),
        (True, "NO_POLICY", "for table Music, but a policy exists with revision id 5000."),
    ],
)
def test_a_revision_that_is_not_the_present_one_changes_nothing(
    has_one: bool, expected: str, why: str
) -> None:
    table = put(TABLE)[0] if has_one else TABLE

    with pytest.raises(PolicyNotFoundException, match=f"^{NOT_FOUND}Requested .*{why}$"):
        put(table, OTHER, ExpectedRevisionId=expected)
    with pytest.raises(PolicyNotFoundException, match=why):
        parse_delete({"ResourceArn": TABLE.arn, "ExpectedRevisionId": expected}).delete(table, NOW)


@pytest.mark.parametrize(
    "members, why",
    [
        ({"ResourceArn": "Music"}, "ARNs must start with 'arn:': Music"),
        ({"ResourceArn": "arn:aws:s3:::b"}, "Invalid resource Arn: arn:aws:s3:::b"),
        ({"ResourceArn": TABLE.arn + "/index/i"}, "only table or stream is accepted"),
        ({"Policy": None}, "Value null at 'policy'"),
        ({"Policy": ONE + " " * 20_480}, "Maximum policy size of 20480 bytes exceeded"),
        ({"Policy": "{"}, "Invalid policy document: line 1, column 2"),
        ({"Policy": document(allow())}, "either Principal or NotPrincipal"),
    ],
)
def test_a_wrong_request_is_told_why(members: dict[str, Any], why: str) -> None:
    with pytest.raises(ValidationException, match=why):
        parse_put({"ResourceArn": TABLE.arn, "Policy": ONE, **members})


def with_streams(labels: list[str], policy: str = ONE) -> Table:
    table = put(TABLE, OTHER)[0]
    for label in labels:
        table = put(table.changed(latest_stream_label=label), policy, f"/stream/{label}")[0]
    return table


def test_a_disabled_stream_keeps_its_policy_for_as_long_as_it_may_be_read() -> None:
    with pytest.raises(ResourceNotFoundException):
        put(TABLE, path="/stream/1")
    expired, *readable = "1969-01", "1969-02", *(f"1969-12-31T1{hour}" for hour in range(5))

    table = with_streams([expired, *readable])

    # The dead letters of an expired stream can still be read.
    assert [each.stream_label for each in table.policies] == [expired, *readable, None]


def test_only_the_policies_of_expired_streams_make_room() -> None:
    large = document(deny(Principal="*", Sid="s" * 19_000))
    expired, *readable = "1969-01", "1969-02", *(f"1969-12-31T1{hour}" for hour in range(3))

    table = with_streams([expired, *readable], large)

    assert [each.stream_label for each in table.policies] == [*readable, None]


def test_too_many_bytes_of_policies_are_refused_and_lift_none() -> None:
    large = document(deny(Principal="*", Sid="s" * 19_000))
    assert len(with_streams([*"2345"], large).policies) == 5

    with pytest.raises(LimitExceededException, match=r"delete the policy of one, .*/stream/2$"):
        with_streams([*"23456"], large)


def test_a_table_that_is_being_made_takes_no_other_policy() -> None:
    with pytest.raises(ResourceInUseException):
        put(created(create_body()))


def test_an_equivalent_stored_policy_keeps_its_revision_and_its_text() -> None:
    table = TABLE.changed(policies=(ResourcePolicy(document(deny(["*"], Principal="*")), "7"),))

    assert put(table, OTHER) == (table, "7")
