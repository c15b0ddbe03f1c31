"""Where a request came from, for conditions and the audit: both servers put it into the `Caller`.

The address is the connection's. No header can name another, so behind a proxy it is the proxy's.
"""

from __future__ import annotations

from dataclasses import replace
from functools import lru_cache
from typing import Final
from urllib.parse import unquote

from stator_core.model.policies import context as keys
from stator_core.model.policies.context import Value
from stator_core.times import time_text
from stator_node.interfaces import CachePort, Caller, Origin, Receipt

USER_AGENT: Final = "user-agent"  # an HTTP header, or gRPC metadata
USER_AGENT_CHARACTERS_MAX: Final = 1024


class Peer:
    """The other end of one connection. It nearly always signs as it did before."""

    __slots__ = ("_agent", "_cache", "_caller", "_is_secure", "_signer", "address", "receipt")

    def __init__(self, address: str = "", is_secure: bool = False, cache: CachePort = "") -> None:
        self.address, self._is_secure, self._cache = address, is_secure, cache
        self._signer: Caller | None = None
        self._agent = b""
        self.receipt = Receipt()

    def calling(self, signer: Caller, agent: bytes) -> Caller:
        """Return the signer as a caller with this connection's origin."""
        if signer is not self._signer or agent != self._agent:
            text = agent[:USER_AGENT_CHARACTERS_MAX].decode("latin-1")
            origin = Origin(self.address, self._is_secure, text, self._cache)
            self._caller = replace(signer, origin=origin, receipt=self.receipt)
            self._signer, self._agent = signer, agent
        return self._caller


def connection_keys(caller: Caller, now: float, region: str = "") -> dict[str, Value | None]:
    """Return the condition keys that any request has. `region` is its resource's, if it has one."""
    origin = caller.origin
    return {
        keys.SOURCE_IP: origin.address or None,
        keys.SECURE_TRANSPORT: "true" if origin.is_secure else "false",
        keys.USER_AGENT: origin.user_agent or None,
        keys.REQUESTED_REGION: region or caller.region,
        keys.CURRENT_TIME: _time_text(int(now)),
        keys.EPOCH_TIME: str(int(now)),
    }


_time_text: Final = lru_cache(maxsize=1)(time_text)  # Many requests come in the same second.


@lru_cache(maxsize=256)  # A connection's calls all have the same.
def grpc_origin(peer: str, is_secure: bool, agent: str | bytes) -> Origin:
    """Return a call's origin. `peer` is like `ipv4:10.0.0.1:4711` or `ipv6:%5B::1%5D:4711`."""
    address = unquote(peer.partition(":")[2].rpartition(":")[0]).strip("[]")
    return Origin(address, is_secure, str(agent)[:USER_AGENT_CHARACTERS_MAX])
