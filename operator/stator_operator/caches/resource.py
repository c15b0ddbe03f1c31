"""Cache: nodes that keep a pool's items and queries, for DAX's clients and every SDK."""

from __future__ import annotations

from dataclasses import replace
from typing import Final

from stator_core.features.cache.clusters.records import TTL_MILLIS
from stator_core.features.cache.clusters.site import CLUSTER_NODES_MAX, TTL_MILLIS_MAX
from stator_operator.resources.custom_resource import Column, Resource, Scale, condition
from stator_operator.resources.pool_schema.placement import LABEL_VALUE_CHARACTERS_MAX
from stator_operator.resources.pool_schema.resources import GATEWAY_REQUESTS, resources
from stator_operator.resources.schema import (
    Boolean,
    Integer,
    ListOf,
    Rule,
    Structure,
    Text,
    object_name,
    pool_name,
    quantity,
    status_schema,
    unchangeable,
)

PODS_SHOWN_MAX: Final = 2 * CLUSTER_NODES_MAX

_TLS = Structure(
    "Whether clients speak daxs:// and HTTPS.",
    {
        "enabled": Boolean("It cannot be changed, since the port changes with it.", False),
        "secretName": object_name(
            "The Secret (kubernetes.io/tls) of the certificate that clients are shown. Without it"
            " they are shown the pool's own, which ca.crt of POOL-tls verifies."
        ),
    },
    rules=(
        Rule("self.enabled == oldSelf.enabled", "TLS cannot be changed", at=".enabled"),
        Rule("self.enabled || !has(self.secretName)", "it needs enabled: true", at=".secretName"),
    ),
    default={"enabled": False},
)

_SPEC = Structure(
    "The nodes that are wanted.",
    {
        "pool": pool_name(
            "The StoragePool whose tables it keeps.", unchangeable("pool"), default="default"
        ),
        "nodes": Integer("How many pods there are, spread over zones.", 1, CLUSTER_NODES_MAX, 3),
        "memory": quantity(
            "The most that each node keeps. It is added to the memory of `resources`.",
            Rule(
                "!isQuantity(self) || (quantity(self).compareTo(quantity('1Mi')) >= 0"
                " && quantity(self).compareTo(quantity('1Ti')) <= 0)",
                "must be between 1Mi and 1Ti",
            ),
            default="256Mi",
        ),
        "resources": replace(
            resources(
                "What a pod has on top of `memory`. Default: a gateway's.", **GATEWAY_REQUESTS
            ),
            default=None,
        ),
        "itemTtlMillis": Integer(
            "How long an item is kept. 0 is for ever.", 0, TTL_MILLIS_MAX, TTL_MILLIS
        ),
        "queryTtlMillis": Integer(
            "How long a page of a Query or Scan is kept. 0 keeps none.",
            0,
            TTL_MILLIS_MAX,
            TTL_MILLIS,
        ),
        "staleness": Text(
            "Fresh: every write is seen. Dax: old queries are served, and writes that go past a"
            " node are missed, until their time to live ends.",
            values=("Fresh", "Dax"),
            default="Fresh",
        ),
        "tls": _TLS,
    },
)

_POD = Structure(
    "A node.",
    {
        "name": Text("Its pod's name, which is its NodeId.", 253),
        "zone": Text("Its zone, where Kubernetes gives it to pods.", LABEL_VALUE_CHARACTERS_MAX),
        "address": Text("Its pod's address.", 64),
        "ready": Boolean("Whether it serves."),
        "creationTime": Text("When its pod was made.", format="date-time"),
    },
    required=("name",),
)

RESOURCE = Resource(
    kind="Cache",
    plural="caches",
    short_name="dax",
    description="Nodes that keep a pool's items and queries, for DAX's clients and every SDK.",
    spec=_SPEC,
    status=status_schema(
        "How it is.",
        {
            "endpoint": Text("The URL for DAX's clients.", 256),
            "httpEndpoint": Text("The URL for every other SDK.", 256),
            "nodes": Integer("How many pods there are.", 0),
            "readyNodes": Integer("How many of them serve.", 0),
            "selector": Text("The labels of its pods.", 512),
            "pods": ListOf("Its nodes.", _POD, PODS_SHOWN_MAX),
        },
    ),
    columns=(
        Column("Ready", condition("Ready", "status")),
        Column("Nodes", ".spec.nodes", "integer"),
        Column("Serving", ".status.readyNodes", "integer"),
        Column("Memory", ".spec.memory"),
        Column("Endpoint", ".status.endpoint"),
        Column("Pool", ".spec.pool", wide=True),
        Column("Staleness", ".spec.staleness", wide=True),
    ),
    scale=Scale(".spec.nodes", ".status.nodes", ".status.selector"),
    rules=(
        Rule(
            "size(self.metadata.name) <= 20 && self.metadata.name.matches('^[a-z](-?[a-z0-9])*$')",
            "as in DAX, a name has up to 20 letters, digits and single hyphens, and a letter first",
        ),
    ),
)


# What the operator's role allows. What clients ask of `aws dax` is written into the objects.
VERBS: Final = {
    "caches": ("get", "list", "watch", "create", "patch", "delete"),
    "caches/status": ("patch",),
    "caches/finalizers": ("update",),
}
