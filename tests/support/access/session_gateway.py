"""The parts of a gateway that sessions pass through, on a clock that a test moves."""

from __future__ import annotations

import itertools
import json
from hashlib import sha256

from stator_core.model.policies.decisions import AccessRequest, decide
from stator_node.api.access_keys import AccessKey, AccessKeys
from stator_node.api.sigv4 import SignatureVerifier, canonical_request, derive
from stator_node.api.sigv4_claim import ALGORITHM, Credential, basic_format
from stator_node.features.access.accounts.account_cache import AccountCache
from stator_node.features.access.sessions.keys import SessionKeys
from stator_node.features.access.sessions.service import TokenService
from stator_node.interfaces import Caller
from stator_node.memory import ManualClock
from support.access.web_identity import NUMBER, account, role_arn
from support.api.small_table import SmallTable

ADMINISTRATOR = AccessKey("AKIAADMINISTRATOR", "its-secret")


class Gateway:
    def __init__(self, access_keys=None, clock=None, **declaration):
        self.clock, self._versions = clock or ManualClock(), itertools.count()
        self.access_keys = access_keys or AccessKeys({ADMINISTRATOR.access_key_id: ADMINISTRATOR})
        self.directory = AccountCache(self.clock, 100_000)
        self.access_keys.join(self.directory)
        self.sessions = SessionKeys(self.access_keys, self.clock)
        self.directory.sessions = self.sessions.find
        self.service = TokenService(SmallTable(), self.directory.account, self.sessions, self.clock)
        self.verifier = SignatureVerifier(self.access_keys, self.clock, account=NUMBER)
        self.declare(**declaration)

    def declare(self, **declaration):
        self.directory.take(account(str(next(self._versions)), **declaration))

    def caller(self, key) -> Caller:
        """Who a request is from that this key signs, at the gateway's time."""
        date = basic_format(self.clock.now())
        scope = Credential(key.access_key_id, date[:8], b"us-east-1", b"dynamodb", b"aws4_request")
        headers = {b"host": b"here", b"x-amz-date": date}
        canonical = canonical_request(b"POST", b"/", [], headers, b"host;x-amz-date", b"{}")
        lines = ALGORITHM, date, scope.scope, sha256(canonical).hexdigest().encode()
        headers[b"authorization"] = (
            b"%b Credential=%b/%b, SignedHeaders=host;x-amz-date, Signature=%b"
        ) % (
            ALGORITHM,
            key.access_key_id.encode(),
            scope.scope,
            derive(key.secret_access_key, scope).sign(b"\n".join(lines)),
        )
        if key.session_token:
            headers[b"x-amz-security-token"] = key.session_token.encode()
        return self.verifier.verify(b"POST", b"/", headers, b"{}")

    def ask(self, operation, key=ADMINISTRATOR, **members):
        return json.loads(self.service.execute(f"sts:{operation}", members, self.caller(key)))

    def assume(self, name, key=ADMINISTRATOR, **members):
        members = {"RoleArn": role_arn(name), "RoleSessionName": "visit", **members}
        return key_of(self.ask("AssumeRole", key, **members))

    def may(self, key, action):
        return decide(self.caller(key).principal, AccessRequest(action, "*")).allowed


def key_of(answer):
    said = answer["Credentials"]
    return AccessKey(
        *map(said.get, ("AccessKeyId", "SecretAccessKey", "SessionToken", "Expiration"))
    )
