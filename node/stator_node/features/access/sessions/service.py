"""STS: the executor that answers its four operations, and passes all others on.

It stands before the authorizer: whether a role may be assumed is up to the trust policy, and the
other two need no permission. Invariant: no other process is asked.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

import orjson

from stator_core.errors import AccessDeniedException
from stator_core.features.access.accounts.account import Account
from stator_core.features.access.sessions import granting, requests, session_principals
from stator_core.features.access.sessions.session import Session
from stator_core.json_types import Members
from stator_core.model.policies.principal import Principal, administrator
from stator_core.services import STS, named
from stator_node.api.access_keys import AccessKey
from stator_node.api.origins import connection_keys
from stator_node.features.access.sessions import web_tokens
from stator_node.features.access.sessions.keys import SessionKeys
from stator_node.interfaces import Caller, Clock, Executor
from stator_node.pending import Pending


class TokenService:
    """An `interfaces.Executor` that answers STS. `account` may raise ServiceUnavailable."""

    def __init__(
        self, executor: Executor, account: Callable[[], Account], keys: SessionKeys, clock: Clock
    ) -> None:
        self._execute = executor.execute
        self._account = account
        self._keys = keys
        self._clock = clock
        own: dict[str, Callable[[Members, Caller], Members]] = {
            "GetCallerIdentity": self._get_caller_identity,
            "GetSessionToken": self._get_session_token,
            "AssumeRole": self._assume_role,
            "AssumeRoleWithWebIdentity": self._assume_role_with_web_identity,
        }
        self._own = dict(zip(named(STS, *own), own.values(), strict=True))
        self.operations = executor.operations.union(self._own)

    def execute(
        self, operation: str, body: dict[str, Any], caller: Caller
    ) -> bytes | Pending[bytes]:
        if operation in self._own:
            return orjson.dumps(self._own[operation](body, caller))
        return self._execute(operation, body, caller)

    def _get_caller_identity(self, body: Members, caller: Caller) -> Members:
        who = _who(caller)
        return {"UserId": who.user_id, "Account": who.account, "Arn": who.arn}

    def _get_session_token(self, body: Members, caller: Caller) -> Members:
        seconds = requests.get_session_token(body)
        if session_principals.is_session(_who(caller)):
            raise AccessDeniedException("Cannot call GetSessionToken with session credentials")
        account = self._account()
        session = self._keys.of_key(account, caller.access_key, seconds)
        return {"Credentials": _credentials(self._keys.issue(account, session))}

    def _assume_role(self, body: Members, caller: Caller) -> Members:
        request, account, now = requests.assume_role(body), self._account(), self._clock.now()
        context = connection_keys(caller, now)
        session = granting.for_principal(account, _who(caller), request, context, int(now))
        return self._assumed(account, session)

    def _assume_role_with_web_identity(self, body: Members, caller: Caller) -> Members:
        request, token = requests.assume_role_with_web_identity(body)
        account, now = self._account(), self._clock.now()
        web = web_tokens.verified(token, account.providers, now)
        session = granting.for_token(account, web, request, connection_keys(caller, now), int(now))
        return self._assumed(account, session) | {
            "SubjectFromWebIdentityToken": web.subject,
            "Provider": account.providers[web.provider].arn(account.number),
            "Audience": web.audience,
        }

    def _assumed(self, account: Account, session: Session) -> Members:
        key = self._keys.issue(account, session)
        assert key.principal is not None
        answer: Members = {
            "Credentials": _credentials(key),
            "AssumedRoleUser": {"AssumedRoleId": key.principal.user_id, "Arn": key.principal.arn},
        }
        if percent := session.terms.percent():
            answer["PackedPolicySize"] = percent
        if session.source_identity:
            answer["SourceIdentity"] = session.source_identity
        return answer


def _who(caller: Caller) -> Principal:
    return caller.principal or administrator(caller.account)


def _credentials(key: AccessKey) -> Members:
    return {
        "AccessKeyId": key.access_key_id,
        "SecretAccessKey": key.secret_access_key,
        "SessionToken": key.session_token,
        "Expiration": key.expiration,
    }
