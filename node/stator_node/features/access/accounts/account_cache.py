"""A gateway's cache of the account: the newest snapshot, and its age.

In: snapshots, from the `AccountStore` of the same process or from `account_sync.py`. Out: the keys
that are no administrator's, for both servers (`api/access_keys.py`). Invariant: nobody is found,
and nobody is called unknown, by a snapshot that is missing or too old: that is a 503.
"""

from __future__ import annotations

import logging
import math
from collections.abc import Callable, Iterable
from typing import Final, NamedTuple

from stator_core.errors import ServiceUnavailable
from stator_core.exposition import Family, one
from stator_core.features.access.accounts.account import Account
from stator_core.features.access.accounts.entities import ISSUED_KEY_PREFIX
from stator_node.api.access_key_forms import AccessKey
from stator_node.interfaces import Clock

logger = logging.getLogger(__name__)

FIRST_SECONDS: Final = 15.0  # A gateway without any account says why after so long.
WAITS_FOR: Final = "it reaches neither a supervisor nor a majority of the control store's replicas"
NEVER_RECEIVED: Final = f"This gateway has not yet heard who has access: {WAITS_FOR}."
TOO_OLD: Final = (
    "This gateway has not heard who has access for too long, and serves administrators only."
)
INCOMPLETE: Final = "This pool has not yet got its users and keys back."

# The account, an access key id, a session token -> the key of a session, with its principal.
# None: the account did not issue it. Raises DynamoDBError.
Sessions = Callable[[Account, str, str], AccessKey | None]


class Use(NamedTuple):
    """When a key has last signed a request, and for what."""

    seconds: int
    service: str
    region: str


class AccountCache:
    """A gateway's copy of the account. It implements `OtherKeys`, to find the account's keys."""

    def __init__(self, clock: Clock, patience_seconds: float = math.inf) -> None:
        self.newest: Account | None = None  # however old
        self.sessions: Sessions | None = None
        self.is_incomplete: Callable[[], bool] = lambda: False  # Its keys are still to come.
        self.uses: dict[str, Use] = {}  # by access key id; whoever keeps them takes them away
        self._clock = clock
        self._patience = patience_seconds
        self._received_at = clock.monotonic()
        self._is_overdue = False
        self._watchers: list[Callable[[], None]] = []

    def account(self) -> Account:
        """Return the snapshot to authorize by. Raises ServiceUnavailable."""
        if self.newest is None:
            raise ServiceUnavailable(NEVER_RECEIVED)
        if self.age() > self._patience:
            raise ServiceUnavailable(TOO_OLD)
        return self.newest

    def age(self) -> float:
        """Return the seconds since the snapshot was known to be the newest, or since the start."""
        return max(0.0, self._clock.monotonic() - self._received_at)

    def take(self, account: Account, as_of: float | None = None) -> None:
        """Accept a snapshot that was the newest at the monotonic time `as_of`, by default now."""
        self._received_at = self._clock.monotonic() if as_of is None else as_of
        if self._is_overdue:
            self._is_overdue = False
            logger.info("the account is known again")
        if account is not self.newest:
            self.newest = account
            self._tell()

    def watch(self, changed: Callable[[], None]) -> None:
        """Have `changed` called whenever what was derived from the account must be forgotten."""
        self._watchers.append(changed)

    def review(self) -> None:
        """Say so if the first snapshot is late. Tell the watchers if the last has grown too old."""
        if self._is_overdue:
            return
        if self.newest is None and self.age() > FIRST_SECONDS:
            self._is_overdue = True
            logger.warning("this gateway serves only administrators, because %s", WAITS_FOR)
        elif self.newest is not None and self.age() > self._patience:
            self._is_overdue = True
            logger.error(
                "the account was not updated for %d s: only administrators are served", self.age()
            )
            self._tell()

    def knows(self, access_key_id: str, token: str) -> bool:
        """Return whether the key is or was the account's, usable or not. Raises DynamoDBError."""
        if access_key_id.startswith(ISSUED_KEY_PREFIX):
            return True
        account = self.newest
        if account is None:
            return False
        return access_key_id in account.keys or bool(self._session(account, access_key_id, token))

    def find(self, access_key_id: str, token: str) -> AccessKey | None:
        """Return the key if it may sign, or else None. Raises DynamoDBError."""
        account = self.account()
        key = account.keys.get(access_key_id)
        if key is None and self.is_incomplete():
            raise ServiceUnavailable(INCOMPLETE)
        if key is None:
            return self._session(account, access_key_id, token)
        user = account.user_of(key)
        if user is None or not key.is_active:
            return None
        return AccessKey(access_key_id, key.secret, None, key.ends, account.principal_of(user))

    def used(self, access_key_id: str, service: str, region: str) -> None:
        if self.newest is not None and access_key_id in self.newest.keys:
            self.uses[access_key_id] = Use(int(self._clock.now()), service, region)

    def families(self) -> Iterable[Family]:
        said = "Seconds since this gateway's users, keys and policies were last confirmed"
        yield Family("stator_account_age_seconds", "gauge", said, one(self.age()))
        count = len(self.newest.keys) + len(self.newest.roles) if self.newest else 0
        said = "Access keys and roles that depend on that"
        yield Family("stator_account_signers", "gauge", said, one(count))

    def _session(self, account: Account, access_key_id: str, token: str) -> AccessKey | None:
        return self.sessions(account, access_key_id, token) if token and self.sessions else None

    def _tell(self) -> None:
        for changed in self._watchers:
            changed()
