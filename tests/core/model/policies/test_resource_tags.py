"""The tags of a table on which policies depend."""

from stator_core.model.policies.policy import Kind
from stator_core.model.policies.resource_tags import tags_read_by
from support.access.access_policies import allow, document


def test_tags_are_found_in_conditions_and_variables_however_they_are_written():
    owner = {"aws:username": "${aws:ResourceTag/Owner}", "aws:PrincipalTag/team": "pay"}
    texts = [
        document(allow(Condition={"StringEquals": owner})),
        document(allow("dynamodb:*", "arn:aws:dynamodb:*:*:table/${aws:ResourceTag/name}")),
        document(allow(Condition={"Null": {"AWS:resourcetag/Open": "true"}})).replace("/", r"\/"),
        "unreadable",
    ]

    assert tags_read_by(texts, Kind.IDENTITY) == {"owner", "name", "open"}
