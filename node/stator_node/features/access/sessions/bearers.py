"""A gRPC call's bearer token, as the session that AssumeRoleWithWebIdentity would give for it.

Asked by `api/grpc/callers.py`. Invariants: a token that came without TLS is not read; a verdict is
kept until the token's end or the account's change, and for an hour at most.
"""

from __future__ import annotations

import hashlib
import re
from dataclasses import dataclass, replace
from hashlib import sha256
from typing import Final

from stator_core.bounded_cache import BoundedCache
from stator_core.errors import (
    AccessDeniedException,
    ExpiredTokenException,
    UnrecognizedClientException,
)
from stator_core.features.access.accounts.account import Account
from stator_core.features.access.accounts.entities import Role, identifier
from stator_core.features.access.sessions import granting, session_principals
from stator_core.features.access.sessions.requests import ROLE_SECONDS, RoleRequest
from stator_core.features.access.sessions.session import WebIdentity
from stator_core.model.policies.context import Context
from stator_core.services import ServiceError
from stator_node.api.origins import connection_keys
from stator_node.api.unauthenticated_limit import UnauthenticatedLimit
from stator_node.features.access.accounts.account_cache import AccountCache
from stator_node.features.access.sessions import web_tokens
from stator_node.features.access.sessions.keys import PREFIX, Ends
from stator_node.interfaces import Caller, Clock, Origin

VERDICTS_MAX: Final = 4_096
CACHE_SECONDS_MAX: Final = 86_400  # of a token: it travels with every call
ROLE_BYTES: Final = 64  # asking a role whether it trusts a token is charged as so many
NEEDS_TLS: Final = (
    "A bearer token is taken only over TLS, and this connection has none. "
    "Anybody on the way may have read the token."
)


@dataclass(slots=True)
class _Verdict:
    caller: Caller
    version: str  # of the account
    token_ends: int
    until: float  # monotonic


class Bearers:
    """Verifies bearer tokens and caches the results.

    It implements `api/grpc/callers.py`'s `Bearers`.
    """

    def __init__(self, directory: AccountCache, clock: Clock) -> None:
        self._directory = directory
        self._clock = clock
        self._ends = Ends(clock)
        self._unauthenticated = UnauthenticatedLimit(clock.monotonic)
        self._verdicts: BoundedCache[tuple[bytes, str, Origin], _Verdict | None] = BoundedCache(
            VERDICTS_MAX
        )

    def has_providers(self) -> bool:
        newest = self._directory.newest
        return newest is not None and bool(newest.providers)

    def caller(self, token: str, role: str, nobody: Caller) -> Caller:
        """Return a token's caller. `role` is a name, an ARN or empty. Raises DynamoDBError."""
        if not nobody.origin.is_secure:
            raise UnrecognizedClientException(NEEDS_TLS)
        digest = hashlib.sha256(token.encode(errors="surrogatepass")).digest()  # A token is long.
        account, asked = self._directory.account(), (digest, role, nobody.origin)
        verdict = self._verdicts.entries.get(asked)
        if verdict is None:
            search = 0 if role else ROLE_BYTES * len(account.roles)
            self._unauthenticated.admit(nobody.origin.address, len(token) + search)
        else:
            self._ends.check(verdict.caller.access_key, verdict.token_ends)
            if verdict.version == account.version and self._clock.monotonic() < verdict.until:
                return verdict.caller
            self._verdicts.put(asked, None)  # If it is refused now, further tries are limited.
        verdict = self._evaluate(account, token, role, nobody)
        self._verdicts.put(asked, verdict)
        return verdict.caller

    def _evaluate(self, account: Account, token: str, role: str, nobody: Caller) -> _Verdict:
        now = self._clock.now()
        web = _verified(account, token, now)
        # Without the signature, which has more than one spelling.
        key_id = identifier(PREFIX, sha256(token.rpartition(".")[0].encode()).digest(), 16)
        self._ends.check(key_id, web.ends)
        name = session_name(web.subject)
        context = {**connection_keys(nobody, now), granting.SESSION_NAME: name}
        request = RoleRequest(_role_arn(account, role, web, context), name)
        session = granting.for_token(account, web, request, context, int(now))
        # As old as the token, so that a Deny on aws:TokenIssueTime ends it.
        principal = session_principals.of_role(account, replace(session, issued=web.issued))
        if principal is None:
            raise AccessDeniedException(granting.WEB_REFUSAL)
        caller = replace(nobody, access_key=key_id, principal=principal)
        return _Verdict(caller, account.version, web.ends, self._clock.monotonic() + ROLE_SECONDS)


def session_name(subject: str) -> str:
    """Make a session name of a token's subject: `NAMESPACE.NAME` for a service account."""
    name = subject.removeprefix("system:serviceaccount:")
    return re.sub(r"[^\w+=,.@-]", ".", name, flags=re.ASCII)[-64:]


def _verified(account: Account, token: str, now: float) -> WebIdentity:
    try:
        web = web_tokens.verified(token, account.providers, now)
    except ServiceError as error:
        if error.code == ExpiredTokenException.name():
            raise ExpiredTokenException(error.message) from None
        raise UnrecognizedClientException(error.message) from None
    if web.ends - web.issued > CACHE_SECONDS_MAX:
        raise UnrecognizedClientException(f"A bearer token may last {CACHE_SECONDS_MAX} s at most")
    return web


def _role_arn(account: Account, named: str, web: WebIdentity, context: Context) -> str:
    if named:
        role = account.find(Role, named)
        return named if role is None else role.arn(account.number)
    roles = account.roles.values()
    trusting = [
        role for role in roles if session_principals.trusts_token(account, role, web, context)
    ]
    if not trusting:
        raise AccessDeniedException(f"{granting.WEB_REFUSAL}: no role trusts {web.subject}")
    if len(trusting) > 1:
        raise AccessDeniedException(
            f"{len(trusting)} roles trust {web.subject}: name one in the metadata x-stator-role"
        )
    return trusting[0].arn(account.number)
