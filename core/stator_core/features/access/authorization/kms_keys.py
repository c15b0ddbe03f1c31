"""The permissions on a customer's key, for a request that encrypts a table with it.

At AWS the key's own policy may give the Allow. Keys have no policies here, so only a Deny counts.
"""

from __future__ import annotations

from stator_core.features.access.authorization.required import (
    EVERY,
    Keys,
    Permission,
    TableLookup,
    implied,
)
from stator_core.json_types import Body
from stator_core.model.tables.arn import kms_key_arn, table_arn
from stator_core.model.tables.encryption import name_of_key
from stator_core.services import KMS


def resource_of(place: str, key: str) -> str:
    """Return a key's ARN in policies, whether `key` is an alias, an id or any Region's ARN.

    `place` is the ARN of any table in the key's Region.
    """
    name, managed = name_of_key(place, key), kms_key_arn(place, None)
    return f"{managed.rpartition('/')[0]}/{name}" if name else managed


def on_key(key: str | None, region: str, account: str) -> list[Permission]:
    """Return the permissions to use a key. The account's managed key needs none."""
    place = table_arn(region, account, EVERY)
    if key is None or not name_of_key(place, key):
        return []
    keys: Keys = {"kms:viaservice": f"dynamodb.{region}.amazonaws.com"}
    describing = Permission(f"{KMS}:DescribeKey", resource_of(place, key), keys)
    granting = describing.of_action(f"{KMS}:CreateGrant")
    return implied(describing, granting.having("kms:grantisforawsresource", "true"))


def on_specified_key(specification: Body | None, table_lookup: TableLookup) -> list[Permission]:
    """Return the permissions to use the key of a checked SSESpecification."""
    key = (specification or {}).get("KMSMasterKeyId")
    return on_key(key, table_lookup.region, table_lookup.account)
