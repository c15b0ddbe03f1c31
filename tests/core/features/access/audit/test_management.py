"""A management event shows only members that are known to hold no secret."""

from stator_core.features.access.audit.management import elements, parameters


def test_tokens_filters_and_unknown_members_are_left_out():
    hidden = "WebIdentityToken", "ExternalId", "TokenCode", "NextToken", "FilterCriteria", "New"
    body = dict.fromkeys(hidden, "hush") | {"Tags": [{"Key": "K"}]}

    assert parameters(body) == {"tags": [{"key": "K"}]}


def test_of_credentials_only_the_id_is_shown():
    key = {"AccessKeyId": "A", "SecretAccessKey": "hush", "SessionToken": "hush", "New": "hush"}

    assert elements({"AccessKey": key, "Credentials": key, "New": key}) == {
        "accessKey": {"accessKeyId": "A"},
        "credentials": {"accessKeyId": "A"},
    }
