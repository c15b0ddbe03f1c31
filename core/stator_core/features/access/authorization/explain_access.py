"""StatorExplainAccess: why a user or role may, or may not, do an action or make a whole request.

In: the body, the account and the tables. Out: for each permission that is needed, the decision and
the statements. A request is read as the authorizer reads it, and is not executed.
"""

from __future__ import annotations

import re
from dataclasses import replace
from typing import Any, Final

import orjson

from stator_core.errors import ResourceNotFoundException, ValidationException
from stator_core.features.access.accounts.account import Account, trust_of
from stator_core.features.access.accounts.entities import Role, User
from stator_core.features.access.authorization.copies import on_sources
from stator_core.features.access.authorization.operations import (
    OF_THE_ACCOUNT,
    permissions_in_account,
)
from stator_core.features.access.authorization.required import Permission, Readers, TableLookup
from stator_core.json_types import Body
from stator_core.model.policies import context as keys
from stator_core.model.policies import vocabulary
from stator_core.model.policies.bindings import stored_policy
from stator_core.model.policies.context import Context, Value
from stator_core.model.policies.decisions import AccessRequest
from stator_core.model.policies.explanations import explain
from stator_core.model.policies.mistakes import quoted, unknown_action, unknown_key
from stator_core.model.policies.policy import Kind
from stator_core.model.policies.principal import Principal
from stator_core.requests.members.shapes import STRING, STRING_LIST, Map, Structure, check
from stator_core.services import IAM, MONITORING, STS

SHAPE: Final = Structure(
    "StatorExplainAccessInput",
    {
        **dict.fromkeys(("UserName", "RoleName", "RoleSessionName"), STRING),
        **dict.fromkeys(("Action", "Resource", "Request"), STRING),
        "Context": Map(STRING_LIST),
    },
)
VALUES_MAX: Final = 128  # of all context keys
CHARACTERS_MAX: Final = 2_048  # of a value or resource
_BY_PARTS: Final = re.compile(r"dynamodb:(?:Transact|Execute|BatchExecute)\w+")
_OF_A_TABLE: Final = re.compile(r"([\w.-]+)(?:/(index|stream)/([^/]+))?")


def permissions_of(body: Body, account: Account) -> list[Permission]:
    """Return the permissions of StatorExplainAccess.

    It reveals a principal's policies, so `dynamodb:*` alone must not allow it.
    """
    kind, name = _subject(body)
    who = account.find(kind, name)
    arn = who.arn(account.number) if who else f"arn:aws:iam::{account.number}:{kind.WORD}/{name}"
    return [
        Permission(f"{IAM}:SimulatePrincipalPolicy", arn),
        Permission("dynamodb:StatorExplainAccess", "*"),
    ]


def answer(
    body: Body, account: Account, table_lookup: TableLookup, readers: Readers, setting: Context
) -> Body:
    """Answer StatorExplainAccess. Raises DynamoDBError.

    `setting` has the condition keys of the requester's connection and time.
    """
    principal, given = _principal(body, account, setting), _context(body.get("Context") or {})
    action = body.get("Action") or ""
    if not re.fullmatch(r"(?:[\w-]{1,64}:)?\w{1,128}", action):
        raise ValidationException("Action must be one such as GetItem or iam:CreateUser")
    if body.get("Request") is None:
        needs = [_of_action(action, body.get("Resource") or "*", table_lookup)]
    elif body.get("Resource") is None:
        needs = _of_request(action, body["Request"], account, table_lookup, readers)
    else:
        raise ValidationException("A Request names its own resources; leave Resource out")
    results = []
    for need in needs + on_sources(needs, table_lookup):
        policy = None if need.policy is None else stored_policy(need.policy)
        tags = need.resource_keys
        if need.action.startswith(f"{STS}:"):
            role = account.at(Role, need.resource)
            if role is None:
                raise ResourceNotFoundException(
                    f"The role {quoted(need.resource)} cannot be found."
                )
            policy, tags = trust_of(role), keys.tag_keys(keys.RESOURCE_TAG, role.tags)
        region = {keys.REQUESTED_REGION: need.region} if need.region else {}
        ask = AccessRequest(
            need.action, need.resource, {**setting, **region, **tags, **need.keys, **given}
        )
        result = explain(principal, ask, policy).to_json()
        if not need.is_implied or result["Decision"] == "explicitDeny":
            results.append(result)
    allowed = all(result["Decision"] == "allowed" for result in results)
    return {"Principal": principal.arn, "Allowed": allowed, "Results": results}


def _subject(body: Body) -> tuple[type[User] | type[Role], str]:
    check(body, SHAPE)
    user, role = body.get("UserName"), body.get("RoleName")
    if (user is None) == (role is None) or len(user or role or "") not in range(1, 65):
        raise ValidationException("Give either a UserName or a RoleName, of 1 to 64 characters")
    return (User, user) if user else (Role, role or "")


def _principal(body: Body, account: Account, setting: Context) -> Principal:
    """Return the principal to explain. A role is a new session, without own tags or policies."""
    kind, name = _subject(body)
    who = account.find(kind, name)
    if not isinstance(who, User | Role):
        raise ResourceNotFoundException(f"The {kind.WORD} with name {name} cannot be found.")
    principal = account.principal_of(who)
    if kind is User:
        return principal
    session = (body.get("RoleSessionName") or "explain")[:64]
    return replace(
        principal,
        arn=f"arn:aws:sts::{account.number}:assumed-role/{who.name}/{session}",
        user_id=f"{who.id}:{session}",
        context={
            keys.MULTI_FACTOR: "false",
            keys.TOKEN_ISSUE_TIME: setting.get(keys.CURRENT_TIME) or (),
        },
    )


def _context(given: dict[str, Any]) -> dict[str, Value]:
    context: dict[str, Value] = {}
    for name, listed in given.items():
        if reason := unknown_key(name.lower()):
            raise ValidationException(f"In Context, {reason}")
        values = tuple(value or "" for value in listed or ())
        context[name.lower()] = values[0] if len(values) == 1 else values
    texts = [text for value in context.values() for text in keys.values_of(value)]
    if len(texts) > VALUES_MAX or any(len(text) > CHARACTERS_MAX for text in texts):
        raise ValidationException(
            f"Context may have {VALUES_MAX} values, of {CHARACTERS_MAX} characters each"
        )
    return context


def _of_action(action: str, resource: str, table_lookup: TableLookup) -> Permission:
    action = action if ":" in action else f"dynamodb:{action}"
    if reason := unknown_action(action, Kind.IDENTITY):
        raise ValidationException(f"In Action, {reason}")
    action = vocabulary.actions().get(action.lower(), action)
    if _BY_PARTS.fullmatch(action):
        raise ValidationException(f"{action} is judged by its parts, so it needs a Request")
    if len(resource) > CHARACTERS_MAX:
        raise ValidationException(f"Resource may have {CHARACTERS_MAX} characters")
    head, _, tail = resource.rpartition(":table/")
    found = _OF_A_TABLE.fullmatch(tail)
    if found is None or head not in ("", table_lookup.arn(found[1]).rpartition(":table/")[0]):
        if resource != "*" and not resource.startswith("arn:"):
            raise ValidationException(f"{quoted(resource)} is no ARN, TABLE or TABLE/index/INDEX")
        return Permission(action, resource)
    name, kind, part = found.groups()
    if kind == "stream":
        return replace(
            table_lookup.on_stream("", f"{table_lookup.arn(name)}/stream/{part}"), action=action
        )
    return replace(table_lookup.on_table("", name, index=part), action=action)


def _of_request(
    action: str, text: str, account: Account, table_lookup: TableLookup, readers: Readers
) -> list[Permission]:
    try:
        request = orjson.loads(text)
    except orjson.JSONDecodeError as error:
        raise ValidationException(f"The Request is not JSON: {error}") from None
    if not isinstance(request, dict):
        raise ValidationException("The Request must be a JSON object")
    operation = action.removeprefix("dynamodb:").replace("cloudwatch:", f"{MONITORING}:")
    if operation in OF_THE_ACCOUNT:
        return permissions_in_account(operation, request, account, "")
    if operation not in readers or operation.startswith(f"{STS}:"):
        raise ValidationException(f"{action} is no operation whose Request can be explained")
    return readers[operation](request, table_lookup)
