"""What is wrong with a request of STS, in AWS's words."""

import pytest

from stator_core.errors import DynamoDBError
from stator_core.features.access.sessions import requests

GOOD = {"RoleArn": "arn:aws:iam::111122223333:role/r", "RoleSessionName": "visit"}


def tags(*keys, value=""):
    return [{"Key": key, "Value": value} for key in keys]


@pytest.mark.parametrize(
    "members,said",
    [
        ({"RoleArn": None}, "Value null at 'roleArn' failed to satisfy constraint"),
        ({"RoleSessionName": "a/b"}, r"regular expression pattern: [\w+=,.@-]*"),
        ({"RoleSessionName": "äö"}, "'roleSessionName'"),
        ({"RoleSessionName": "x" * 65}, "length less than or equal to 64"),
        ({"DurationSeconds": 899}, "value greater than or equal to 900"),
        ({"DurationSeconds": 43_201}, "value less than or equal to 43200"),
        ({"Policy": "x" * 2_049}, "length less than or equal to 2048"),
        ({"Policy": ""}, "length greater than or equal to 1"),
        ({"PolicyArns": [{"arn": "a"}] * 11}, "at most 10 managed policies"),
        ({"Tags": tags(*map(str, range(51)))}, "length less than or equal to 50"),
        ({"Tags": [{"Key": "k"}]}, "Value null at 'tags.1.member.value'"),
        ({"Tags": tags("k", value="a*")}, "regular expression pattern"),
        ({"Tags": tags("Team", "team")}, "Duplicate tag keys found"),
        ({"Tags": tags("AWS:x")}, "reserved"),
        ({"Tags": tags("a"), "TransitiveTagKeys": ["b"]}, "must be included in the requested tags"),
        ({"TokenCode": "123456"}, "MultiFactorAuthentication failed"),
        ({"Tags": "text"}, "Unexpected field type"),
    ],
)
def test_assume_role_refuses(members, said):
    with pytest.raises(DynamoDBError) as refused:
        requests.assume_role(GOOD | members)

    assert said in refused.value.message


def test_a_token_brings_no_tags_and_is_never_repeated():
    request, _ = requests.assume_role_with_web_identity(
        GOOD | {"WebIdentityToken": "abcd", "Tags": tags("Team"), "SourceIdentity": "ann"}
    )
    with pytest.raises(DynamoDBError) as refused:
        requests.assume_role_with_web_identity(GOOD | {"WebIdentityToken": "secret" * 4_000})

    assert (request.terms.tags, request.source_identity, request.seconds) == ((), "", 3_600)
    assert "secret" not in refused.value.message


def test_a_key_gets_twelve_hours_and_at_most_thirty_six():
    assert requests.get_session_token({}) == 43_200
    with pytest.raises(DynamoDBError, match="129600"):
        requests.get_session_token({"DurationSeconds": 129_601})
