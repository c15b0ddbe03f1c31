"""Which policies allow more once tables move from us-east-1 to eu-west-1, or streams are new."""

import json

import pytest

from stator_core.model.policies.moved_tables import lapses, with_new_streams
from support.access.access_policies import allow, deny, document


def arn(region, rest="Music"):
    return f"arn:aws:dynamodb:{region}:111122223333:table/{rest}"


@pytest.mark.parametrize(
    "statement, is_lapsing",
    [
        (deny(resource=arn("us-east-1")), True),
        (deny(resource=arn("us-*", "Music/stream/*")), True),
        (deny(resource="arn:aws:*:us-east-1:*"), True),
        (deny(resource=[arn("us-east-1"), arn("eu-west-1", "Other")]), True),
        ({"Effect": "Allow", "Action": "*", "NotResource": arn("us-east-1")}, True),
        (deny(), False),
        (deny(resource="arn:aws:dynamodb:*"), False),
        (deny(resource=arn("ap-south-1")), False),
        (deny(resource=[arn("us-east-1"), arn("eu-*", "*")]), False),
        (deny(resource="arn:aws:sqs:us-east-1:111122223333:queue"), False),
        (allow(resource=arn("us-east-1")), False),
    ],
)
def test_a_restriction_lapses_if_it_names_only_the_old_region(statement, is_lapsing):
    assert lapses(document(statement), ["us-east-1"], "eu-west-1") is is_lapsing


OLD = arn("us-east-1", "Music/stream/2026-05-01T00:00:00.000")
SUCCESSORS = {OLD: arn("us-east-1")}


@pytest.mark.parametrize("effect, member", [("Deny", "Resource"), ("Allow", "NotResource")])
@pytest.mark.parametrize("pattern", [OLD, arn("*", "*/stream/2026-*"), f"{OLD[:-1]}?"])
def test_what_withheld_a_stream_withholds_its_successor(effect, member, pattern):
    statement = {"Effect": effect, "Action": "*", "Condition": {"Null": {"aws:userid": "false"}}}

    text = with_new_streams(document(statement | {member: pattern}), SUCCESSORS)

    both = [pattern, arn("us-east-1", "Music/stream/*")]
    assert json.loads(text)["Statement"] == [statement | {member: both}]
    assert with_new_streams(text, SUCCESSORS) == text


@pytest.mark.parametrize(
    "statement",
    [
        deny(),
        deny(resource=arn("us-east-1")),
        deny(resource=[OLD, arn("*", "Music/*")]),
        deny(resource=OLD.replace("2026", "2025")),
        {"Effect": "Deny", "Action": "*", "NotResource": OLD},
        allow(resource=OLD),
    ],
)
def test_other_policies_keep_their_text(statement):
    assert with_new_streams(document(statement), SUCCESSORS) == document(statement)
