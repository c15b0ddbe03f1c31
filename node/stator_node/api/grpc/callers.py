"""Who sent a gRPC message: the holder of an access key, or of a bearer token.

Asked by `calls.py` for each unary call, and by `streams.py` for each batch, so a key that is
revoked also ends for streams that are open. Read next: `signature.py`.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import replace
from typing import Final, Protocol

from stator_core.errors import AccessDeniedException
from stator_core.model.policies.principal import Principal
from stator_node.api.access_keys import RELOAD_SECONDS, AccessKeys
from stator_node.api.grpc import signature
from stator_node.api.grpc.signing import ACCESS_KEY, AUTHORIZATION, ROLE
from stator_node.api.origins import USER_AGENT, grpc_origin
from stator_node.api.unauthenticated_limit import NOBODY
from stator_node.interfaces import Caller, Clock, Origin, Receipt
from stator_node.web_pages import NOT_LISTED

ANONYMOUS: Final = "anonymous"  # the access key of unsigned calls, where any key is accepted

Metadata = Mapping[str, str | bytes]


class Bearers(Protocol):
    """Finds callers who show a token instead of a signature. See `sessions/bearers.py`."""

    def has_providers(self) -> bool: ...
    def caller(self, token: str, role: str, nobody: Caller) -> Caller: ...


class Callers:
    """Authenticates the messages of one server, which listens at `address`."""

    def __init__(
        self,
        access_keys: AccessKeys,
        clock: Clock,
        *,
        account: str,
        region: str,
        address: str = "",
        is_tls: bool = False,
        bearers: Bearers | None = None,
        admits_page: Callable[[bytes], bool] = lambda _: False,
    ) -> None:
        self._access_keys = access_keys
        self._clock = clock
        self._account = account
        self._region = region
        self._address = address  # gRPC hides what the client dialled.
        self._is_tls = is_tls
        self._bearers = bearers
        self._admits_page = admits_page
        self._reload_at = 0.0  # monotonic seconds

    def origin_of(self, peer: str, metadata: Metadata) -> Origin:
        """Return where a call came from. `peer` is gRPC's name of the other end."""
        return grpc_origin(peer, self._is_tls, metadata.get(USER_AGENT, ""))

    def identify(
        self,
        method: str,
        message: bytes,
        metadata: Metadata,
        origin: Origin,
        receipt: Receipt | None = None,
    ) -> Caller:
        """Return who sent this message. Raises DynamoDBError."""
        if (bearer := self._bearer(metadata, origin)) is not None:
            return replace(bearer, receipt=receipt)
        key_id, principal = self._signer(method, message, metadata)
        place = self._account, self._region, self._address
        return Caller(key_id, *place, origin=origin, principal=principal, receipt=receipt)

    def _bearer(self, metadata: Metadata, origin: Origin) -> Caller | None:
        """Return a bearer token's caller, or None if there is no token or it is for a proxy."""
        shown, bearers = metadata.get(AUTHORIZATION), self._bearers
        if shown is None or bearers is None or ACCESS_KEY in metadata:
            return None
        scheme, _, token = str(shown).partition(" ")
        is_open = self._access_keys.accepts_any and not bearers.has_providers()
        if scheme.lower() != "bearer" or is_open:
            return None
        nobody = Caller(
            "", self._account, self._region, self._address, origin=origin, principal=NOBODY
        )
        return bearers.caller(token.strip(), str(metadata.get(ROLE, "")), nobody)

    def _signer(
        self, method: str, message: bytes, metadata: Metadata
    ) -> tuple[str, Principal | None]:
        keys = self._access_keys
        if self._clock.monotonic() >= self._reload_at:
            self._reload_at = self._clock.monotonic() + RELOAD_SECONDS
            keys.reload()
        if signature.is_taken_unverified(metadata, keys):
            # Under TLS a browser speaks HTTP/2 too.
            if "origin" in metadata and not self._admits_page(str(metadata["origin"]).encode()):
                raise AccessDeniedException(NOT_LISTED)
            return signature.claimed_access_key(metadata) or ANONYMOUS, None
        key = signature.verify(method, message, metadata, keys, self._clock.now())
        keys.used(key, "dynamodb", self._region)
        return key.access_key_id, key.principal
