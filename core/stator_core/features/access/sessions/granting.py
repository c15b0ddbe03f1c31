"""Decides who may assume a role: first the trust policy, then the limits of a session.

Invariant: a role that refuses and one that does not exist are answered alike, and nothing else is
said of a role, or read of a session policy, before it has agreed.
"""

from __future__ import annotations

from dataclasses import replace
from typing import Final

from stator_core.errors import AccessDeniedException, ValidationException
from stator_core.features.access.accounts.account import Account
from stator_core.features.access.accounts.entities import ManagedPolicy, Role
from stator_core.features.access.accounts.rules import refused
from stator_core.features.access.sessions import session_principals
from stator_core.features.access.sessions.requests import ROLE_SECONDS, RoleRequest, invalid_value
from stator_core.features.access.sessions.session import Session, Terms, WebIdentity
from stator_core.model.policies import context as keys
from stator_core.model.policies import ineffective
from stator_core.model.policies.context import Context, Value, values_of
from stator_core.model.policies.decisions import AccessRequest, decide
from stator_core.model.policies.documents import parse
from stator_core.model.policies.policy import Kind, PolicyRefused
from stator_core.model.policies.principal import Principal, PrincipalType

SESSION_NAME: Final = "sts:rolesessionname"
WEB_REFUSAL: Final = f"Not authorized to perform {session_principals.WEB_ACTION}"


def for_principal(
    account: Account, caller: Principal, request: RoleRequest, context: Context, now: int
) -> Session:
    """Decide an AssumeRole, and return its session. Raises DynamoDBError."""
    role = account.at(Role, request.role_arn)
    inherited = str(caller.keys.get(keys.SOURCE_IDENTITY, ""))
    source, terms = request.source_identity or inherited, _with_inherited(request.terms, caller)
    request = replace(request, source_identity=source, terms=terms)
    context = of_any_role = {**context, **_request_keys(request)}
    actions = ["sts:AssumeRole"]
    actions += ["sts:TagSession"] if terms.tags else []
    actions += ["sts:SetSourceIdentity"] if source else []
    if role is not None:
        context = {**context, **keys.tag_keys(keys.RESOURCE_TAG, role.tags)}
    for action in actions:
        ask = AccessRequest(action, request.role_arn, context)
        if role is None or not session_principals.trusts(role, caller, ask):
            raise _refusal(caller, replace(ask, context=of_any_role))
    assert role is not None
    if inherited not in ("", source):
        raise ValidationException("The source identity is already set for this assume role session")
    if caller.type == PrincipalType.ASSUMED_ROLE and request.seconds > ROLE_SECONDS:
        raise ValidationException(
            "The requested DurationSeconds exceeds the 1 hour session limit for roles assumed by "
            "role chaining."
        )
    return _session(account, role, request, now)


def for_token(
    account: Account, web: WebIdentity, request: RoleRequest, context: Context, now: int
) -> Session:
    """Decide an AssumeRoleWithWebIdentity, and return its session. Raises DynamoDBError."""
    role = account.at(Role, request.role_arn)
    kept = {key: value for key, value in context.items() if isinstance(value, str)}
    kept[SESSION_NAME] = request.name
    if role is None or not session_principals.trusts_token(account, role, web, kept):
        raise AccessDeniedException(WEB_REFUSAL)
    return replace(_session(account, role, request, now), web=web, context=tuple(kept.items()))


def _refusal(caller: Principal, ask: AccessRequest) -> AccessDeniedException:
    """Return the refusal. It gives only an account policy's reason, which reveals no role."""
    decision = decide(caller, ask)
    reason = decision.reason if decision.is_by_account_policies else ""
    return AccessDeniedException(replace(decision, reason=reason).message(caller, ask).rstrip())


def _session(account: Account, role: Role, request: RoleRequest, now: int) -> Session:
    if request.seconds > role.max_session_seconds:
        raise ValidationException(
            "The requested DurationSeconds exceeds the MaxSessionDuration set for this role."
        )
    _check_terms(account, request.terms)
    return Session(
        now,
        now + request.seconds,
        role.name,
        role.id,
        request.name,
        source_identity=request.source_identity,
        terms=request.terms,
    )


def _check_terms(account: Account, terms: Terms) -> None:
    try:
        if terms.policy:
            ineffective.check(parse(terms.policy, Kind.SESSION), account.number)
    except PolicyRefused as error:
        raise refused("MalformedPolicyDocument", str(error)) from None
    for arn in terms.policy_arns:
        if account.at(ManagedPolicy, arn) is None:
            message = f"Policy {arn[:2_048]} does not exist or is not attachable."
            raise refused("MalformedPolicyDocument", message)
    if (percent := terms.percent()) > 100:
        message = f"Packed policy consumes {percent}% of allotted space, please use smaller policy."
        raise refused("PackedPolicyTooLarge", message)


def _with_inherited(terms: Terms, caller: Principal) -> Terms:
    passing = {key.lower() for key in values_of(caller.keys.get(session_principals.TRANSITIVE))}
    if any(key.lower() in passing for key, _ in terms.tags):
        raise invalid_value(
            "One of the specified transitive tag keys can't be set because it conflicts with a "
            "transitive tag key from the calling session."
        )
    tags = {key: value for key, value in caller.tags.items() if key.lower() in passing}
    return replace(terms, tags=(*tags.items(), *terms.tags), transitive=(*tags, *terms.transitive))


def _request_keys(request: RoleRequest) -> dict[str, Value | None]:
    tags = dict(request.terms.tags)
    return {
        SESSION_NAME: request.name,
        "sts:externalid": request.external_id or None,
        "sts:sourceidentity": request.source_identity or None,
        "sts:transitivetagkeys": request.terms.transitive,
        keys.TAG_KEYS: tuple(tags),
        **keys.tag_keys(keys.REQUEST_TAG, tags),
    }
