"""Builds a team's user, policies, key and Secret. Pure.

The key reads and writes items, and changes no table, so it cannot get round the quota. All else is
denied explicitly, because a team writes its tables' resource policies, which could allow it.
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
from stator_core.model.policies.documents import MANAGED_MAX
from stator_core.model.policies.principal import TABLE_PREFIX_TAG
from stator_operator import naming
from stator_operator.kubernetes.kinds import Object
from stator_operator.objects.gateway_deployment import GRPC_PORT, HTTP_PORT
from stator_operator.teams.shares import Shares, Team

AUTHORITY: Final = "ca.crt"
DEFAULT_REGION: Final = "us-east-1"
_FRAME_CHARACTERS: Final = 100  # of a policy with one statement, apart from its resources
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


def manifests_of(team: Team, shares: Shares, secret_key: str, uid: str = "") -> list[Manifest]:
    """Return the policies, the user and the key of a team.

    `uid` is that of the StoragePool when the key was last seen in its Secret.
    """
    user, own = user_name(team), _arn(f"{team.prefix}*")
    statements: list[Object] = [
        {"Effect": "Allow", "Action": _actions(_ALLOWED), "Resource": own},
        {"Effect": "Deny", "NotAction": _actions(_ALLOWED), "Resource": "*"},
        {"Effect": "Deny", "Action": "*", "NotResource": own},
        {
            "Effect": "Deny",
            "Action": _actions(_WRITES),
            "Resource": _arn(f"*{dead_letters.SUFFIX}"),
        },
    ]
    policies = [_policy(user, statements)]
    endings = "", "/*", f"{dead_letters.SUFFIX}*"
    withheld = [_arn(name + ending) for name in shares.withheld(team) for ending in endings]
    for number, arns in enumerate(_in_documents(withheld), 1):
        denial = {"Effect": "Deny", "Action": "*", "Resource": arns}
        policies.append(_policy(f"{user}+{number}", [denial]))
    tags = {TABLE_PREFIX_TAG: team.prefix}
    return [
        *policies,
        Manifest(USER, user, {"policies": [each.name for each in policies], "tags": tags}),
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


def _in_documents(arns: list[str]) -> list[list[str]]:
    """Divide ARNs into groups that each fit into one policy."""
    longest = max(map(len, arns), default=0) + len('"",')
    count = (MANAGED_MAX - _FRAME_CHARACTERS) // longest
    return [arns[first : first + count] for first in range(0, len(arns), count)]


def _policy(name: str, statements: list[Object]) -> Manifest:
    return Manifest(POLICY, name, {"document": {"Version": "2012-10-17", "Statement": statements}})


def _actions(names: str) -> list[str]:
    return [f"dynamodb:{each}" for each in names.split()]


def _arn(pattern: str) -> str:
    return f"arn:*:dynamodb:*:*:table/{pattern}"


def _digest(team: Team) -> str:
    names = "/".join((*team.pool, team.namespace))
    return base64.b32encode(hashlib.sha256(names.encode()).digest())[:16].decode()
