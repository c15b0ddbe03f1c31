"""From a KMSMasterKeyId to the name of a key, and what is said of it."""

from __future__ import annotations

import pytest

from stator_core.model.tables import encryption
from stator_core.model.tables.description import TableStatistics, description
from support.table_bodies import active, create_body

KMS = "arn:aws:kms:us-east-2:123456789012"


def under(key):
    named = {} if key is None else {"KMSMasterKeyId": key}
    return active(create_body(SSESpecification={"Enabled": True, "SSEType": "KMS", **named}))


@pytest.mark.parametrize(
    "key, name",
    [
        (None, ""),
        ("alias/aws/dynamodb", ""),
        (f"{KMS}:alias/aws/dynamodb", ""),
        (encryption.key_arn(under(None)), ""),
        ("abcd-1", "abcd-1"),
        (f"{KMS}:key/abcd-1", "abcd-1"),
        ("alias/orders", "orders"),
        (f"{KMS}:alias/team/orders", "team.orders"),
        ("alias/", "alias/"),
        ("arn:::::", "arn:::::"),
    ],
)
def test_a_key_has_one_name_however_it_is_named(key, name):
    assert encryption.wanted_name(under(key)) == name


def test_the_arn_that_is_shown_selects_the_same_key():
    shown = encryption.key_arn(under("alias/orders").changed(key_name="orders"))

    assert shown.endswith(":key/orders")
    assert encryption.wanted_name(under(shown)) == "orders"


def test_the_refusals_are_dynamodbs():
    owner = encryption.key_arn(under(None)).rpartition(":")[0]
    end = " (Service: AWSKMS; Status Code: 400; Error Code: {}; Request ID: id; Proxy: null)"
    missing = "KMS validation error: com.amazonaws.services.kms.model.NotFoundException: {}"
    missing += end.format("NotFoundException")

    assert encryption.not_found(under("k"), "id").message == missing.format(
        f"Key '{owner}:key/k' does not exist"
    )
    assert encryption.not_found(under("alias/k"), "id").message == missing.format(
        f"Alias {owner}:alias/k is not found."
    )
    assert encryption.disabled(under("k").changed(key_name="k"), "id").message == (
        "KMS key disabled error: com.amazonaws.services.kms.model.DisabledException: "
        f"{owner}:key/k is disabled.{end.format('DisabledException')}"
    )


def test_a_table_without_sse_is_inaccessible_too_while_the_default_key_is_away():
    shown = description(active(create_body()), TableStatistics(key_away_since=5.0))

    assert shown["TableStatus"] == "INACCESSIBLE_ENCRYPTION_CREDENTIALS"
    assert shown["SSEDescription"]["InaccessibleEncryptionDateTime"] == 5.0
