"""IAM's policy simulator: SimulatePrincipalPolicy and SimulateCustomPolicy.

In: a request's body, and the account. Out: the answer. As at AWS it looks at no table: a resource's
policy, its tags and the keys of a request count only if the body has them.

`ResourceOwner` and `ResourceHandlingOption` are ignored.
"""

from __future__ import annotations

from dataclasses import replace
from typing import Any, Final

from stator_core.errors import ValidationException
from stator_core.features.access.accounts.account import Account, principal_of
from stator_core.features.access.accounts.entities import Group, Role, User
from stator_core.features.access.accounts.rules import refused
from stator_core.json_types import Members
from stator_core.model.policies.context import Value
from stator_core.model.policies.decisions import AccessRequest, Match, Part, statements
from stator_core.model.policies.documents import parse
from stator_core.model.policies.explanations import Explanation, explain, spans
from stator_core.model.policies.mistakes import quoted
from stator_core.model.policies.operators import ADDRESS, BINARY, DATE, NUMBER, STRING, TRUTH
from stator_core.model.policies.policy import Kind, Policy, PolicyRefused
from stator_core.model.policies.principal import Named, Principal, PrincipalType
from stator_core.requests.members.constraints import path_name
from stator_core.services import IAM, ServiceError, named

OF_PRINCIPAL, OF_CUSTOM = OPERATIONS = named(IAM, "SimulatePrincipalPolicy", "SimulateCustomPolicy")
LISTED_MAX: Final = 128  # actions, resources, and the values of all context keys
POLICIES_MAX: Final = 10
VALUE_CHARACTERS_MAX: Final = 2_048
# A page ends early once this many characters of policies have been evaluated.
PAGE_WORK_MAX: Final = 500_000

_TYPES: Final = {
    "string": STRING, "numeric": NUMBER, "boolean": TRUTH, "ip": ADDRESS, "binary": BINARY,
    "date": DATE,
}  # fmt: skip
_UNSERVED: Final = ("PolicyExclusionList", "OrderedOrganizationPolicyInputList")


def resource_of(operation: str, body: Members) -> str:
    """Return the resource on which the caller needs permission. The body may be invalid."""
    source = body.get("PolicySourceArn") if operation == OF_PRINCIPAL else None
    return source[:VALUE_CHARACTERS_MAX] if isinstance(source, str) else "*"


def simulate(operation: str, body: Members, account: Account) -> Members:
    """Answer a simulation request with one page of results. Raises DynamoDBError."""
    for name in _UNSERVED:
        if body.get(name):
            raise _invalid(f"Stator does not simulate with {name}.")
    actions = _texts(body, "ActionNames", LISTED_MAX, required=True)
    resources = _texts(body, "ResourceArns", LISTED_MAX) or ["*"]
    principal, context = _principal(operation, body, account), _context(body)
    policy = None
    if "ResourcePolicy" in body:
        policy = _policy(body["ResourcePolicy"], "ResourcePolicy", Kind.RESOURCE)
        if not principal.arn:
            raise _invalid("A ResourcePolicy needs a CallerArn.")
    asks = [
        AccessRequest(action, resource, context) for action in actions for resource in resources
    ]
    texts = {match.named.policy.text for match in statements(principal, policy)}
    work = (1 + sum(map(len, texts))) * (1 + sum(map(len, _listed_values(body))) // 16)
    start, count = _page(body, len(asks))
    end = start + max(1, min(count, PAGE_WORK_MAX // work))
    places: dict[Policy, list[tuple[int, int]]] = {}
    results = [
        _result(explain(principal, ask, policy), principal, places) for ask in asks[start:end]
    ]
    more = {"Marker": str(end)} if end < len(asks) else {}
    return {"EvaluationResults": results, "IsTruncated": bool(more), **more}


def _principal(operation: str, body: Members, account: Account) -> Principal:
    """Return the principal to simulate.

    It has the source's policies and the given ones. Its identity is that of CallerArn, or else the
    source's.
    """
    documents = _texts(body, "PolicyInputList", POLICIES_MAX, operation == OF_CUSTOM, None)
    given = tuple(
        Named(name := f"PolicyInputList.{number}", _policy(text, name, Kind.IDENTITY))
        for number, text in enumerate(documents, 1)
    )
    who = source = Principal(PrincipalType.USER, "", account.number, "")
    if operation == OF_PRINCIPAL:
        source = _source(body.get("PolicySourceArn"), account)
        who = source if source.user_id else who
    if "CallerArn" in body:
        who = _caller(body["CallerArn"], account)
    boundary = source.boundary
    for text in _texts(body, "PermissionsBoundaryPolicyInputList", 1, False, None):
        name = "PermissionsBoundaryPolicyInputList.1"
        boundary = Named(name, _policy(text, name, Kind.BOUNDARY))
    policies, bounds = source.policies + given, source.account_policies
    return replace(who, policies=policies, boundary=boundary, account_policies=bounds)


def _source(arn: Any, account: Account) -> Principal:
    if not isinstance(arn, str):
        raise _missing("PolicySourceArn")
    if who := account.at(User, arn) or account.at(Role, arn):
        return account.principal_of(who)
    if group := account.at(Group, arn):
        return principal_of(account, User(name="", groups=(group.name,)))
    raise refused("NoSuchEntity", f"The user, group or role {quoted(arn)} cannot be found.")


def _caller(arn: Any, account: Account) -> Principal:
    """Return a principal with only this ARN, as the requester may not be allowed to see tags."""
    fields = arn.split(":", 5) if isinstance(arn, str) else []
    if len(fields) != 6 or fields[2] != IAM or not fields[5].startswith("user/"):
        raise _invalid("CallerArn must be the ARN of a user.")
    return Principal(PrincipalType.USER, arn, fields[4] or account.number, "")


def _policy(text: Any, name: str, kind: Kind) -> Policy:
    if not isinstance(text, str):
        raise _invalid(f"{name} must be a string.")
    try:
        return parse(text, kind)
    except PolicyRefused as error:
        raise _invalid(f"{name} is not a valid policy: {error}") from None


def _listed_values(body: Members) -> list[list[str]]:
    return [
        _texts(entry, "ContextKeyValues", LISTED_MAX) for entry in body.get("ContextEntries", [])
    ]


def _context(body: Members) -> dict[str, Value]:
    entries = body.get("ContextEntries", [])
    if not isinstance(entries, list) or not all(isinstance(entry, dict) for entry in entries):
        raise _invalid("ContextEntries must be a list of structures.")
    listed = _listed_values(body)
    if sum(map(len, listed)) > LISTED_MAX:
        raise _invalid(f"ContextEntries may have {LISTED_MAX} values in all.")
    context: dict[str, Value] = {}
    for entry, values in zip(entries, listed, strict=True):
        name, kind = entry.get("ContextKeyName"), entry.get("ContextKeyType")
        if not isinstance(name, str) or str(kind).removesuffix("List") not in _TYPES:
            kinds = ", ".join(_TYPES)
            raise _invalid(f"A context entry needs a name, and a type of {kinds} or their lists.")
        if not kind.endswith("List") and len(values) != 1:
            raise _invalid(f"The context key {quoted(name)} of type {kind} must have one value.")
        expected = _TYPES[kind.removesuffix("List")]
        for value in values:
            try:
                expected.read(value)
            except ValueError:
                raise _invalid(
                    f"{quoted(value)} of {quoted(name)} is not {expected.what}."
                ) from None
        context[name.lower()] = tuple(values) if kind.endswith("List") else values[0]
    return context


def _page(body: Members, total: int) -> tuple[int, int]:
    marker, count = body.get("Marker", "0"), body.get("MaxItems", 100)
    if not isinstance(count, int) or not 1 <= count <= 1000:
        raise ValidationException("MaxItems must be from 1 to 1000.")
    if not (isinstance(marker, str) and marker.isdecimal() and len(marker) < 9):
        raise _invalid("Invalid Marker.")
    return min(int(marker), total), count


def _result(
    explanation: Explanation, principal: Principal, places: dict[Policy, list[tuple[int, int]]]
) -> Members:
    decision = explanation.decision
    deciding = decision.matches if decision.allowed or decision.denied else ()
    deciding = tuple(each for each in deciding if each.part is not Part.ACCOUNT)  # as at AWS
    result: Members = {
        "EvalActionName": explanation.ask.action,
        "EvalResourceName": explanation.ask.resource,
        "EvalDecision": explanation.verdict,
        "MatchedStatements": [_statement(match, places) for match in deciding],
        "MissingContextValues": explanation.missing_keys,
    }
    if principal.boundary is not None:
        result["PermissionsBoundaryDecisionDetail"] = {
            "AllowedByPermissionsBoundary": _allows(explanation, Part.BOUNDARY)
        }
    if principal.account_policies:
        result["OrganizationsDecisionDetail"] = {
            "AllowedByOrganizations": _allows(explanation, Part.ACCOUNT)
        }
    return result


def _allows(explanation: Explanation, part: Part) -> bool:
    applying = (each.match for each in explanation.findings if each.unmatched is None)
    return {each.statement.allows for each in applying if each.part is part} == {True}


def _statement(match: Match, places: dict[Policy, list[tuple[int, int]]]) -> Members:
    policy = match.named.policy
    if policy not in places:
        places[policy] = spans(policy)

    def position(at: int) -> Members:
        line, column = policy.text.count("\n", 0, at) + 1, at - policy.text.rfind("\n", 0, at)
        return {"Line": line, "Column": column}

    start, end = places[policy][match.statement.number - 1]
    return {
        "SourcePolicyId": match.named.name,
        "SourcePolicyType": match.named.source,
        "StartPosition": position(start),
        "EndPosition": position(end),
    }


def _texts(
    members: Members,
    name: str,
    most: int,
    required: bool = False,
    longest: int | None = VALUE_CHARACTERS_MAX,
) -> list[str]:
    texts = members.get(name, [])
    if required and not texts:
        raise _missing(name)
    if not isinstance(texts, list) or len(texts) > most or not all(type(t) is str for t in texts):
        raise _invalid(f"{name} must be a list of at most {most} strings.")
    if longest is not None and any(len(text) > longest for text in texts):
        raise _invalid(f"A member of {name} may have {longest} characters.")
    return texts


def _missing(name: str) -> ValidationException:
    return ValidationException(
        f"1 validation error detected: Value null at '{path_name(name)}' "
        "failed to satisfy constraint: Member must not be null"
    )


def _invalid(message: str) -> ServiceError:
    return refused("InvalidInput", message)
