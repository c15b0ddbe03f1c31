"""Parses a Cache object, which its schema has checked, into the type that builders take."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any

from stator_core.features.cache.clusters.records import Spec
from stator_core.features.cache.rules import DAX_PORT, DAX_TLS_PORT
from stator_operator import naming
from stator_operator.resources.quantity import amount

CACHE_LABEL = f"{naming.GROUP_LABEL}/cache"


@dataclass(frozen=True, slots=True)
class Cache:
    """A parsed Cache.

    `spec` is what `aws dax` shows too. Without `resources`, it has those of the pool's gateways.
    """

    name: str
    namespace: str
    uid: str
    pool: str
    spec: Spec
    is_fresh: bool
    own_tls_secret: str | None
    resources: dict[str, Any] | None

    @property
    def service(self) -> str:
        """The name of its nodes' Service and Deployment."""
        return f"{self.name}-{naming.CACHE}"

    @property
    def host(self) -> str:
        """The Service's full name, because DAX's client for JavaScript completes no name."""
        return naming.service_names(self.service, self.namespace)[-1]

    @property
    def dax_port(self) -> int:
        return DAX_TLS_PORT if self.spec.is_tls else DAX_PORT

    @property
    def shows_pool_certificate(self) -> bool:
        return self.tls_secret == naming.tls_secret_name(self.pool)

    @property
    def tls_secret(self) -> str | None:
        if not self.spec.is_tls:
            return None
        return self.own_tls_secret or naming.tls_secret_name(self.pool)

    @property
    def selector(self) -> dict[str, str]:
        return naming.selector(self.pool, naming.CACHE) | {CACHE_LABEL: self.name}


def cache_of(body: dict[str, Any]) -> Cache:
    spec, metadata = body["spec"], body["metadata"]
    return Cache(
        name=metadata["name"],
        namespace=metadata["namespace"],
        uid=metadata["uid"],
        pool=spec["pool"],
        spec=Spec(
            nodes=spec["nodes"],
            memory_bytes=int(amount(spec["memory"])),
            item_ttl_millis=spec["itemTtlMillis"],
            query_ttl_millis=spec["queryTtlMillis"],
            is_tls=spec["tls"]["enabled"],
        ),
        is_fresh=spec["staleness"] == "Fresh",
        own_tls_secret=spec["tls"].get("secretName"),
        resources=spec.get("resources"),
    )
