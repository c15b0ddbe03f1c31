"""The gateway pods, which clients connect to."""

from __future__ import annotations

from stator_operator.resources.pool_schema.placement import scheduling_fields
from stator_operator.resources.pool_schema.pods import metadata_fields
from stator_operator.resources.pool_schema.resources import GATEWAY_REQUESTS, resources
from stator_operator.resources.pool_schema.scaling import (
    GATEWAY_SCALING,
    GATEWAYS_DEFAULT,
    GATEWAYS_MAX,
)
from stator_operator.resources.pool_schema.services import GATEWAY_SERVICE
from stator_operator.resources.schema import Boolean, Integer, Rule, Structure, object_name

# New connections reach a deleted pod until the nodes, or a cloud's load balancer, know of that.
SHUTDOWN_DELAY_SECONDS = 2
LOAD_BALANCER_DELAY_SECONDS = 30

EXPOSED_NEEDS_TLS = Rule(
    "!has(self.service) || self.service.type == 'ClusterIP' || has(self.tlsSecretName)"
    " || has(self.service.allowPlainHttp) && self.service.allowPlainHttp",
    "this Service would serve plain HTTP outside the cluster: set tlsSecretName, or"
    " service.allowPlainHttp",
)

GATEWAY = Structure(
    "The pods that clients speak to.",
    {
        "replicas": Integer(
            "How many gateway pods there are. With one for each zone, clients stay in their zone.",
            1,
            GATEWAYS_MAX,
            GATEWAYS_DEFAULT,
        ),
        "autoScaling": GATEWAY_SCALING,
        "resources": resources("What a gateway pod has.", **GATEWAY_REQUESTS),
        "tlsSecretName": object_name(
            "The Secret (kubernetes.io/tls) of the certificate that clients are shown; without it"
            " gateways speak plainly. POOL-tls is the pool's own, which its ca.crt verifies."
        ),
        "deduplicateRetries": Boolean(
            "Whether a write is done once however often an SDK retries it. Makes writes slower."
        ),
        "service": GATEWAY_SERVICE,
        "shutdownDelaySeconds": Integer(
            "How long a gateway goes on serving after its pod is deleted, so that load balancers"
            f" stop sending to it first. Without it, {SHUTDOWN_DELAY_SECONDS}, or"
            f" {LOAD_BALANCER_DELAY_SECONDS} if the Service is a LoadBalancer.",
            1,
            600,
        ),
        **scheduling_fields("gateways and cache nodes, in place of the pool's"),
        **metadata_fields("gateways and cache nodes, on top of the pool's"),
    },
    rules=(EXPOSED_NEEDS_TLS,),
    default={},
)
