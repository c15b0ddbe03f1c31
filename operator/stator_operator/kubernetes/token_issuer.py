"""Discovers the issuer of the cluster's service account tokens, and its public keys.

In: the API server, which tells every service account both. Out: a provider of a pool's account, so
that gateways verify tokens without asking anybody. Invariant: an API server that is unavailable
takes no keys from a pool.

Kubernetes: "Service account issuer discovery".
"""

from __future__ import annotations

import logging
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any, Final

import orjson

from stator_operator.clock import elapsed
from stator_operator.kubernetes.api import KubernetesApi
from stator_operator.kubernetes.errors import ApiError, NotFound, Refused

RENEW_SECONDS: Final = 30.0  # less than a resync, so each finds new keys

log = logging.getLogger(__name__)


def audience_of(namespace: str, pool: str) -> str:
    """Return the audience of a pool's tokens.

    Each pool has its own, so that none can use at another pool a token that it was shown.
    """
    return f"stator:{namespace}/{pool}"


@dataclass(frozen=True, slots=True)
class Issuer:
    """An issuer of tokens.

    `name` is its URL without `https://`, as IAM names a provider. `jwks` is JSON.
    """

    name: str
    jwks: str

    def provider(self, namespace: str, pool: str) -> dict[str, Any]:
        """Return the provider as it is declared to a pool under `name`."""
        return {"audiences": [audience_of(namespace, pool)], "jwks": self.jwks}


class TokenIssuer:
    """Caches the cluster's issuer. The operator's process has one."""

    def __init__(self, api: KubernetesApi, clock: Callable[[], float] = elapsed) -> None:
        self._api = api
        self._clock = clock
        self._known: Issuer | None = None
        self._renew_at = float("-inf")

    async def current(self) -> Issuer | None:
        """Return the issuer, or None if the cluster names none.

        Raises ApiError while the API server has never answered.
        """
        if self._clock() < self._renew_at:
            return self._known
        try:
            configuration, keys = await self._api.issuer()
            name = str(configuration.get("issuer", "")).removeprefix("https://").rstrip("/")
            jwks = orjson.dumps(keys, option=orjson.OPT_SORT_KEYS).decode()
            self._known = Issuer(name, jwks) if name else None
        except (NotFound, Refused) as error:
            if self._known is not None or self._renew_at == float("-inf"):
                log.warning("no service account's token can be verified: %s", error)
            self._known = None
        except ApiError:
            if self._known is None:
                raise
        self._renew_at = self._clock() + RENEW_SECONDS
        return self._known
