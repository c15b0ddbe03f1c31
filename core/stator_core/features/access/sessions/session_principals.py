"""Resolves a session to its principal, in the account as it is now.

A token has no rights in it, only what narrows them. So a role's changed policies hold for its
sessions, and a role that is deleted or made again has none.
"""

from __future__ import annotations

from dataclasses import replace
from typing import Final

from stator_core.features.access.accounts.account import Account, named, trust_of
from stator_core.features.access.accounts.entities import ManagedPolicy, Provider, Role
from stator_core.features.access.sessions.session import Session, Terms, WebIdentity
from stator_core.model.policies import context as keys
from stator_core.model.policies.context import Context, Value
from stator_core.model.policies.decisions import AccessRequest, decide
from stator_core.model.policies.documents import parse
from stator_core.model.policies.policy import Kind, Policy, PolicyRefused
from stator_core.model.policies.principal import Named, Principal, PrincipalType
from stator_core.text_cache import text_cache
from stator_core.times import time_text

WEB_ACTION: Final = "sts:AssumeRoleWithWebIdentity"
TRANSITIVE: Final = "stator:transitivetagkeys"  # of a principal: what passes to the next role
_ALL_BUT_IAM: Final = '{"Statement":{"Effect":"Allow","NotAction":"iam:*","Resource":"*"}}'


def trusts(role: Role, principal: Principal, ask: AccessRequest) -> bool:
    return decide(principal, ask, trust_of(role)).allowed


def trusts_token(account: Account, role: Role, web: WebIdentity, context: Context) -> bool:
    provider = account.find(Provider, web.provider)
    if provider is None or web.audience not in provider.audiences:
        return False
    arn, number = provider.arn(account.number), account.number
    bearer = Principal(PrincipalType.FEDERATED, arn, number, web.subject, context=_claims(arn, web))
    return trusts(role, bearer, AccessRequest(WEB_ACTION, role.arn(number), context))


def of_role(account: Account, session: Session) -> Principal | None:
    """Return a session's principal, or None if its role is gone or no longer trusts its token."""
    role = account.find(Role, session.role)
    if role is None or role.id != session.role_id:
        return None
    context = _own_keys(session)
    if (web := session.web) is not None:
        if not trusts_token(account, role, web, dict(session.context)):
            return None
        context |= _claims(Provider(name=web.provider).arn(account.number), web)
    its = account.principal_of(role)
    overridden = {key.lower() for key, _ in session.terms.tags}
    tags = {key: value for key, value in its.tags.items() if key.lower() not in overridden}
    return replace(
        its,
        arn=f"arn:aws:sts::{account.number}:assumed-role/{role.name}/{session.name}",
        user_id=f"{role.id}:{session.name}",
        context={**its.context, **context},
        tags=tags | dict(session.terms.tags),
        session_policies=_session_policies(account, session.terms),
    )


def of_key(principal: Principal, session: Session) -> Principal:
    """Return the principal of a key's session.

    As at AWS, a session without a second factor may do what its key may, but nothing in IAM.
    """
    limit = Named("GetSessionToken", _read(_ALL_BUT_IAM))
    context = {**principal.context, **_own_keys(session)}
    return replace(principal, context=context, session_policies=(limit,))


def is_session(principal: Principal) -> bool:
    return keys.TOKEN_ISSUE_TIME in principal.keys


def _own_keys(session: Session) -> dict[str, Value]:
    issued = time_text(session.issued)
    own: dict[str, Value] = {keys.TOKEN_ISSUE_TIME: issued, keys.MULTI_FACTOR: "false"}
    if session.source_identity:
        own[keys.SOURCE_IDENTITY] = session.source_identity
    if session.terms.transitive:
        own[TRANSITIVE] = session.terms.transitive
    return own


def _claims(provider_arn: str, web: WebIdentity) -> dict[str, Value]:
    return {
        "aws:federatedprovider": provider_arn,
        f"{web.provider}:sub": web.subject,
        f"{web.provider}:aud": web.audience,
    }


def _session_policies(account: Account, terms: Terms) -> tuple[Named, ...] | None:
    """Return the session's policies, or None if it has none.

    If one is gone or unreadable, the result allows nothing, because that one may have had a Deny.
    """
    if not terms.policy and not terms.policy_arns:
        return None
    try:
        policies = [Named("SessionPolicy", _read(terms.policy))] if terms.policy else []
    except PolicyRefused:  # A newer gateway has accepted it.
        return ()
    for arn in terms.policy_arns:
        managed = account.at(ManagedPolicy, arn)
        if managed is None:
            return ()
        policies.append(named(managed))
    return tuple(policies)


@text_cache(256 << 10)
def _read(text: str) -> Policy:
    return parse(text, Kind.SESSION, stored=True)
