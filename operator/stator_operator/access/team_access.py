"""Builds a team's user, policies, key and Secret. Pure.

The key reads and writes the items of the tables that the team owns. It changes no table, so it
cannot get round the quota. All else is denied explicitly, because a team writes its tables'
resource policies, which could allow it.
"""

from __future__ import annotations

import base64
import hashlib
import re
from typing import Final

from stator_core.features.access.accounts import rules
from stator_core.features.access.manifests.manifest import (
    KEY,
    KEY_ID,
    POLICY,
    SECRET_KEY,
    USER,
    Manifest,
)
from stator_core.features.triggers import dead_letters
from stator_core.model.policies.context import OWNER
from stator_core.model.policies.principal import TABLE_PREFIX_TAG, TEAM_TAG
from stator_core.model.tables.owner import FILTERED_OPERATIONS
from stator_operator import naming
from stator_operator.kubernetes.kinds import Object
from stator_operator.objects.gateway_deployment import GRPC_PORT, HTTP_PORT
from stator_operator.teams.shares import Team

AUTHORITY: Final = "ca.crt"
DEFAULT_REGION: Final = "us-east-1"
_CERTIFICATE: Final = re.compile(r"-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----")
_WRITES: Final = """
    PutItem UpdateItem DeleteItem BatchWriteItem PartiQLInsert PartiQLUpdate PartiQLDelete
"""
_ALLOWED: Final = f"""
    {_WRITES} GetItem BatchGetItem Query Scan ConditionCheckItem PartiQLSelect SearchVectors
    ListTables ListStreams DescribeStream GetShardIterator GetRecords
    DescribeTable DescribeTimeToLive DescribeContinuousBackups ListTagsOfResource GetResourcePolicy
    ListBackups DescribeBackup ListExports DescribeExport
    StatorListTriggers StatorListDeadLetters StatorRedriveDeadLetters StatorDeleteDeadLetters
    StatorListHotKeys StatorDescribeChecks StatorListConflicts StatorListDeletedTables
"""


def user_name(team: Team) -> str:
    """Return a team's user name. It has an @, which no AccessUser's name can have."""
    name, most = f"team@{team.namespace}", rules.NAME_CHARACTERS_MAX["users"]
    return name if len(name) <= most else f"{name[: most - 17]}@{_digest(team)}"


def key_id(team: Team) -> str:
    """Return a team's key id.

    It is not read from the team's Secret, where the team could write another key's id.
    """
    return f"TEAM{_digest(team)}"


def manifests_of(
    team: Team, secret_key: str, uid: str = "", audit_table: str | None = None
) -> list[Manifest]:
    """Return the policy, the user and the key of a team.

    `uid` is that of the StoragePool when the key was last seen in its Secret.
    """
    user = user_name(team)
    statements: list[Object] = [
        {"Effect": "Allow", "Action": _actions(_ALLOWED), "Resource": _arn("*")},
        {"Effect": "Deny", "NotAction": _actions(_ALLOWED), "Resource": "*"},
        {
            "Effect": "Deny",
            "Action": "*",
            "Resource": "*",
            "Condition": {"Null": {OWNER: "false"}, "StringNotEquals": {OWNER: team.namespace}},
        },
        {  # That a table is missing, the team learns only of the names that it could create.
            "Effect": "Deny",
            "NotAction": _actions(" ".join(FILTERED_OPERATIONS)),
            "NotResource": _arn(f"{team.prefix}*"),
            "Condition": {"Null": {OWNER: "true"}},
        },
        {
            "Effect": "Deny",
            "Action": _actions(_WRITES),
            "Resource": _arn(f"*{dead_letters.SUFFIX}"),
        },
    ]
    if audit_table is not None:  # The pool may have been given a table that the team had made.
        arns = [_arn(audit_table), _arn(f"{audit_table}/*")]
        statements.append({"Effect": "Deny", "Action": "*", "Resource": arns})
    tags = {TABLE_PREFIX_TAG: team.prefix, TEAM_TAG: team.namespace}
    return [
        Manifest(POLICY, user, {"document": {"Version": "2012-10-17", "Statement": statements}}),
        Manifest(USER, user, {"policies": [user], "tags": tags}),
        Manifest(KEY, user, {"user": user}, {KEY_ID: key_id(team), SECRET_KEY: secret_key}, uid),
    ]


def secret_entries(team: Team, pool: Object, secret_key: str, authority: str) -> dict[str, str]:
    """Return the entries of a team's Secret.

    The endpoints are DynamoDB's alone, so that a pod's calls to S3 or SQS do not come here.
    """
    host = f"{naming.gateway_name(team.pool[1])}.{team.pool[0]}.svc"
    scheme = "https" if "tlsSecretName" in pool["spec"]["gateway"] else "http"
    endpoint = team.spec.get("endpoint", f"{scheme}://{host}:{HTTP_PORT}")
    region = pool["spec"].get("region", {}).get("name", DEFAULT_REGION)
    return {
        KEY_ID: key_id(team),
        SECRET_KEY: secret_key,
        "AWS_REGION": region,
        "AWS_DEFAULT_REGION": region,
        "AWS_ENDPOINT_URL_DYNAMODB": endpoint,
        "AWS_ENDPOINT_URL_DYNAMODB_STREAMS": endpoint,
        "STATOR_GRPC_ADDRESS": f"{host}:{GRPC_PORT}",
        "STATOR_TABLE_PREFIX": team.prefix,
        # Only certificates are copied, in case somebody has put a private key beside them.
        AUTHORITY: "".join(f"{each}\n" for each in _CERTIFICATE.findall(authority)),
    }


def _actions(names: str) -> list[str]:
    return [f"dynamodb:{each}" for each in names.split()]


def _arn(pattern: str) -> str:
    return f"arn:*:dynamodb:*:*:table/{pattern}"


def _digest(team: Team) -> str:
    names = "/".join((*team.pool, team.namespace))
    return base64.b32encode(hashlib.sha256(names.encode()).digest())[:16].decode()
