"""Issues the access keys of sessions, and recovers them from their tokens alone.

Both servers' verifiers ask `find`, through the `AccountCache`. Invariants: what is kept is bounded,
and forgotten when the account or an administrator's key changes; a session that was seen to have
ended stays so, wherever the clock goes next.
"""

from __future__ import annotations

import secrets
from collections.abc import Callable
from typing import Final

from stator_core.bounded_cache import BoundedCache
from stator_core.errors import (
    ExpiredTokenException,
    ServiceUnavailable,
    UnrecognizedClientException,
)
from stator_core.features.access.accounts.account import Account
from stator_core.features.access.accounts.entities import identifier
from stator_core.features.access.sessions import session_principals
from stator_core.features.access.sessions.session import SKEW_SECONDS, Session
from stator_core.model.policies.principal import Principal, administrator
from stator_node.api.access_keys import AccessKey, AccessKeys
from stator_node.features.access.sessions import token_encryption
from stator_node.interfaces import Clock

KNOWN_BYTES_MAX: Final = 48 << 20
SESSION_BYTES: Final = 2_048  # what a session takes besides its token, and the texts in that
ENDED_MAX: Final = 16_384
PREFIX: Final = "ASIA"
INVALID: Final = "The security token included in the request is invalid."


class Ends:
    """Checks expiry by the wall clock, and remembers the latest of those that have passed."""

    def __init__(self, clock: Clock) -> None:
        self._now = clock.now
        self._passed: dict[str, None] = {}

    def check(self, name: str, ends: float) -> None:
        """Raise ExpiredTokenException if `ends` has passed, or `name` has expired before."""
        if self._now() < ends and name not in self._passed:
            return
        self._passed[name] = None
        if len(self._passed) > ENDED_MAX:
            del self._passed[next(iter(self._passed))]
        raise ExpiredTokenException("The security token included in the request is expired")


class SessionKeys:
    def __init__(
        self,
        access_keys: AccessKeys,
        clock: Clock,
        noise: Callable[[int], bytes] = secrets.token_bytes,
    ) -> None:
        self._access_keys = access_keys
        self._clock = clock
        self._noise = noise
        self._ends = Ends(clock)
        # The same principal each time, so that the authorizer keeps its decisions.
        self._known: BoundedCache[tuple[str, str], tuple[Session, AccessKey]] = BoundedCache(
            KNOWN_BYTES_MAX
        )
        access_keys.watch(self._known.clear)

    def issue(self, account: Account, session: Session) -> AccessKey:
        """Return new credentials for a session. Raises DynamoDBError."""
        if not account.secret:
            raise ServiceUnavailable("Sessions need a supervisor, and this gateway has none.")
        key_id = identifier(PREFIX, self._noise(11), 16)
        token = token_encryption.encrypt_token(
            account.secret, key_id, session, self._noise(token_encryption.NONCE_BYTES)
        )
        return self._key(account, key_id, token, session)

    def of_key(self, account: Account, key_id: str, seconds: int) -> Session:
        """Return a session that lives no longer than this key, which has just signed."""
        now, key = int(self._clock.now()), self._access_keys.find(key_id)
        if key is None:  # Any key is taken.
            return Session(now, now + seconds)
        ends = int(min(now + seconds, key.expiration or now + seconds))
        mark = token_encryption.mark(account.secret, key.secret_access_key)
        return Session(now, ends, key=key_id, key_mark=mark)

    def find(self, account: Account, key_id: str, token: str) -> AccessKey | None:
        """Return the access key in a session token, or None. This is the cache's `Sessions`."""
        known = self._known.entries.get((key_id, token))
        if known is None:
            session = None
            if account.secret and key_id.startswith(PREFIX):
                session = token_encryption.decrypt_token(account.secret, key_id, token.encode())
            if session is None:
                return None
            known = session, self._key(account, key_id, token, session)
            self._known.put((key_id, token), known, SESSION_BYTES + 3 * len(token))
        session, key = known
        self._ends.check(key_id, session.ends)
        if session.issued > self._clock.now() + SKEW_SECONDS:
            # A clock was wrong, and the session would last that much longer.
            raise UnrecognizedClientException(INVALID)
        return key

    def _key(self, account: Account, key_id: str, token: str, session: Session) -> AccessKey:
        if session.role:
            principal = session_principals.of_role(account, session)
        else:
            principal = self._behind(account, session)
        if principal is None:
            raise UnrecognizedClientException(INVALID)
        secret = token_encryption.secret_access_key(account.secret, key_id)
        return AccessKey(key_id, secret, token, session.ends, principal)

    def _behind(self, account: Account, session: Session) -> Principal | None:
        root = administrator(account.number)
        if not session.key:
            return (
                session_principals.of_key(root, session) if self._access_keys.accepts_any else None
            )
        key = self._access_keys.find(session.key)
        if (
            key is None
            or token_encryption.mark(account.secret, key.secret_access_key) != session.key_mark
        ):
            return None
        if key.expiration is not None and key.expiration < session.ends:
            return None  # Its end was brought forward.
        return session_principals.of_key(key.principal or root, session)
