"""The permissions of operations on tables, their streams and their tags."""

import pytest

from support.access.access_policies import allow, document
from support.access.required import ON, TABLE, keys_of, lookup_of, required
from support.table_bodies import ACCOUNT, REGION, create_body

KINESIS = f"arn:aws:kinesis:{REGION}:{ACCOUNT}:stream/changes"
STREAM = "stream/2026-01-01T00:00:00.000"


@pytest.mark.parametrize(
    "operation, body, expected",
    [
        ("ListStreams", {}, ["ListStreams */stream/*"]),
        ("ListStreams", ON, ["ListStreams Music/stream/*"]),
        (
            "GetResourcePolicy",
            {"ResourceArn": f"{TABLE.arn}/{STREAM}"},
            [f"GetResourcePolicy Music/{STREAM}"],
        ),
        (
            "DescribeContributorInsights",
            {**ON, "IndexName": "far"},
            ["DescribeContributorInsights Music/index/far"],
        ),
        (
            "EnableKinesisStreamingDestination",
            {**ON, "StreamArn": KINESIS},
            ["EnableKinesisStreamingDestination Music", f"[kinesis:PutRecords {KINESIS}]"],
        ),
    ],
)
def test_a_request_requires_its_action_on_what_it_reaches(operation, body, expected):
    assert required(operation, body) == expected


def test_a_new_table_and_its_policy_must_be_allowed_in_the_signed_region_too():
    body = create_body(ResourcePolicy=document(allow("dynamodb:Scan", TABLE.arn, Principal="*")))

    assert required("CreateTable", body, lookup_of(region="own")) == [
        "CreateTable own:Music",
        "CreateTable Music",
        "PutResourcePolicy own:Music",
        "PutResourcePolicy Music",
    ]


def test_tags_are_keys_on_the_table_here_whatever_region_the_request_writes():
    body = {"ResourceArn": TABLE.arn.replace(REGION, "other"), "Tags": [{"Key": "K", "Value": "v"}]}

    assert keys_of("TagResource", body) == [
        {"action": "TagResource", "path": "", "requesttag/k": "v", "tagkeys": "K"}
    ]
