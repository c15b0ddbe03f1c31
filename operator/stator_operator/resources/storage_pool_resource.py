"""StoragePool: storage pods over zones, and the gateway before them. Tables live in pools.

Read by `storage_pool.py`, which makes it the type that planners take. A Table that carries
`storage` carries what stands here as `SPEC`. Invariant: what a running pool cannot follow (another
storage class, a smaller volume, a zone less) the API server refuses.
"""

from __future__ import annotations

from dataclasses import replace

from stator_core.features.deleted_tables.period import KEPT_SECONDS_MAX
from stator_core.format_level import NEWEST
from stator_operator.naming import POOL_NAME_CHARACTERS_MAX, POOL_NAME_PATTERN
from stator_operator.resources.custom_resource import Column, Resource, Scale, condition
from stator_operator.resources.pool_schema.archive import ARCHIVE
from stator_operator.resources.pool_schema.encryption import ENCRYPTION
from stator_operator.resources.pool_schema.gateway import GATEWAY
from stator_operator.resources.pool_schema.monitoring import AUDIT, LOG_LEVEL, TELEMETRY
from stator_operator.resources.pool_schema.placement import (
    LABEL_KEY_CHARACTERS_MAX,
    LABEL_VALUE_CHARACTERS_MAX,
    LABEL_VALUE_PATTERN,
    TOLERATIONS,
    ZONE_KEY_DEFAULT,
    ZONES_MAX,
    ZONES_MIN,
    scheduling_fields,
)
from stator_operator.resources.pool_schema.pods import POD_FIELDS
from stator_operator.resources.pool_schema.region import REGION
from stator_operator.resources.pool_schema.resources import STORAGE_REQUESTS, resources
from stator_operator.resources.pool_schema.scaling import (
    PODS_PER_ZONE_MAX,
    STORAGE_SCALING,
    scaling_status,
)
from stator_operator.resources.pool_schema.supervisor import SUPERVISOR
from stator_operator.resources.pool_schema.targets import ALLOWED_TARGETS, FUNCTIONS, KINESIS
from stator_operator.resources.pool_schema.teams import TEAMS, TEAMS_NEED_TLS
from stator_operator.resources.pool_schema.tls import TLS
from stator_operator.resources.pool_schema.volume import VOLUME, VOLUME_SIZE_MIN
from stator_operator.resources.schema import (
    Boolean,
    Integer,
    ListOf,
    Number,
    Rule,
    Structure,
    Text,
    TextByName,
    object_name,
    quantity,
    status_schema,
    unchangeable,
)

# A machine that starts again is back within minutes, and its volume with it.
REPLACE_AFTER_SECONDS_MIN = 60
REPLACE_AFTER_SECONDS_MAX = 604_800
MOVES_PER_POD_MAX = 64

MOVES = Structure(
    "Limits for copying replicas between storage pods, as in a repair. They are each pod's own.",
    {
        "perPod": Integer(
            "How many replicas a pod sends at a time, and how many it receives. Without it, 4."
            " A change restarts the supervisors.",
            1,
            MOVES_PER_POD_MAX,
        ),
        "bytesPerSecond": quantity(
            "How fast a pod copies, in all its moves together, such as 100Mi. Without it, as fast"
            " as it can, but 16Mi a second while clients wait for a CPU. A change restarts"
            " the storage pods one by one.",
            Rule(
                "!isQuantity(self) || quantity(self).compareTo(quantity('1Mi')) >= 0"
                " && quantity(self).compareTo(quantity('1Ti')) <= 0",
                "moves have between 1Mi and 1Ti bytes a second",
            ),
        ),
    },
)

SPEC = Structure(
    "The pods that are wanted.",
    {
        "zones": ListOf(
            "The zones, by the values of the nodes' zone label. The pods of one that is taken out"
            " leave once the other zones have their data."
            " Without them, a StoragePool gets the first three that nodes stand in.",
            Text("A zone.", LABEL_VALUE_CHARACTERS_MAX, 1, LABEL_VALUE_PATTERN),
            items_min=ZONES_MIN,
            items_max=ZONES_MAX,
            is_set=True,
        ),
        "zoneKey": Text(
            "The label of nodes that says their zone.",
            LABEL_KEY_CHARACTERS_MAX,
            1,
            "^([a-z0-9]([-a-z0-9.]*[a-z0-9])?/)?[A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?$",
            default=ZONE_KEY_DEFAULT,
            rules=(unchangeable("zoneKey"),),
        ),
        "podsPerZone": Integer(
            "How many storage pods each zone has. Those that are to go are emptied first.",
            1,
            PODS_PER_ZONE_MAX,
            1,
        ),
        "autoScaling": STORAGE_SCALING,
        "moves": MOVES,
        "volume": VOLUME,
        "resources": resources("What a storage pod has.", **STORAGE_REQUESTS),
        "image": Text("The image of all pods. Without it, the operator's own.", 512, 1),
        "formatLevel": Integer(
            "Finalizes an upgrade: once all pods are new, the data is raised to this format level."
            " That ends the possibility of a rollback. Lowering or removing it changes nothing."
            " A new pool begins at the newest level of its image, even if this is lower.",
            1,
            NEWEST,
        ),
        "nodeSelector": TextByName("Further labels of the nodes that pods stand on.", 16, 63),
        "tolerations": TOLERATIONS,
        **scheduling_fields("all pods"),
        **POD_FIELDS,
        "ipFamilyPolicy": Text(
            "That of the Services for clients and Regions. With two families, storage pods and the"
            " supervisor listen on both too. Without it, SingleStack: the cluster's first family.",
            values=("SingleStack", "PreferDualStack", "RequireDualStack"),
        ),
        "networkPolicy": Structure(
            "The NetworkPolicies of the pool and its caches.",
            {
                "enabled": Boolean(
                    "Whether there are any. Without it there are. False removes them, and every pod"
                    " of the cluster can then connect to the storage pods and supervisors."
                )
            },
        ),
        "linkCompression": Boolean(
            "Whether links to other zones and Regions use zstd streams. Without it they do."
            " A change restarts the pods one by one."
        ),
        "gateway": GATEWAY,
        "supervisor": SUPERVISOR,
        "tls": TLS,
        "archive": ARCHIVE,
        "encryption": ENCRYPTION,
        "region": REGION,
        "telemetry": TELEMETRY,
        "slowRequestSeconds": Number(
            "Pods log each request that takes this long; 0 logs none. Without it, 0.5.", 0, 3_600
        ),
        "logLevel": LOG_LEVEL,
        "audit": AUDIT,
        "functions": FUNCTIONS,
        "allowedTargets": ALLOWED_TARGETS,
        "kinesis": KINESIS,
        "pricesConfigMapName": object_name(
            "A ConfigMap whose entry prices.toml has the prices for the figures of cost. Without"
            " it, AWS's list prices in us-east-1."
        ),
        "enforceCapacity": Boolean(
            "Whether requests over a table's units are throttled. Without it they are only"
            " counted. A change restarts the pods one by one."
        ),
        "keepDeletedSeconds": Integer(
            "How long a deleted table can be undeleted. Without it, a day."
            " 0 keeps none. A change holds for later deletions, and restarts no pod.",
            0,
            KEPT_SECONDS_MAX,
        ),
        "replaceAfterSeconds": Integer(
            "After how long a pod whose machine or volume is out of reach gets another volume.",
            REPLACE_AFTER_SECONDS_MIN,
            REPLACE_AFTER_SECONDS_MAX,
            1_800,
        ),
        "suspend": Boolean("Whether the pool has no pods for now. Its volumes stay.", False),
    },
    required=("zones", "volume"),
    rules=(
        Rule("has(self.region) || !has(oldSelf.region)", "a region cannot be removed"),
        Rule(
            "has(self.encryption) || !has(oldSelf.encryption)",
            "encryption cannot be removed: the volumes could not be read",
        ),
    ),
)

STATUS = status_schema(
    "What there is.",
    {
        "clusterId": Text(
            "What the pods of this pool know each other by. It outlives the object.", 64
        ),
        "incarnation": Text("The birth that the pool's data stems from.", 128),
        "podsPerZone": Integer("How many storage pods the zone with the fewest has.", 0),
        "hasTables": Boolean(
            "Whether it had tables when a supervisor last answered. It is then protected from"
            " deletion."
        ),
        "selector": Text("The labels of the storage pods.", 1_024),
        "pods": Integer("How many storage pods there are.", 0),
        "readyPods": Integer("How many of them serve.", 0),
        "image": Text("The image that all storage pods run, once they do.", 512),
        "volumeSizeMin": VOLUME_SIZE_MIN,
        "zones": ListOf(
            "The zones one by one.",
            Structure(
                "A zone.",
                {
                    "name": Text("Its name.", LABEL_VALUE_CHARACTERS_MAX),
                    "statefulSet": Text("The StatefulSet of its pods.", 63),
                    "pods": Integer("How many pods it has.", 0),
                    "readyPods": Integer("How many of them serve.", 0),
                    "updatedPods": Integer("How many run what the spec wants.", 0),
                },
                required=("name",),
            ),
            items_max=ZONES_MAX,
            keys=("name",),
        ),
        "autoScaling": scaling_status(ZONES_MAX),
    },
)

# A pool's name is the beginning of the names of StatefulSets, Services and pods.
NAME_RULE = Rule(
    f"self.metadata.name.size() <= {POOL_NAME_CHARACTERS_MAX}"
    f" && self.metadata.name.matches('{POOL_NAME_PATTERN}')",
    f"a pool's name has at most {POOL_NAME_CHARACTERS_MAX} characters: lower-case letters, digits"
    " and hyphens, a letter first",
)

STORAGE_POOL = Resource(
    kind="StoragePool",
    plural="storagepools",
    short_name="spool",
    description="Storage pods over zones, and the gateway before them.",
    spec=replace(
        SPEC,
        fields={**SPEC.fields, "teams": TEAMS},
        required=("volume",),
        rules=(
            *SPEC.rules,
            TEAMS_NEED_TLS,
            Rule("has(self.zones) || !has(oldSelf.zones)", "zones cannot be removed"),
        ),
    ),
    status=STATUS,
    columns=(
        Column("Ready", condition("Ready", "status")),
        Column("Zones", ".spec.zones"),
        Column("Per Zone", ".spec.podsPerZone", "integer"),
        Column("Pods", ".status.pods", "integer"),
        Column("Serving", ".status.readyPods", "integer"),
        Column("Volume", ".spec.volume.size"),
        Column("Region", ".spec.region.name", wide=True),
        Column("Archiving", condition("Archiving", "status"), wide=True),
        Column("Image", ".status.image", wide=True),
        Column("Generation", ".metadata.generation", "integer", wide=True),
        Column("Observed", ".status.observedGeneration", "integer", wide=True),
        Column("Reason", condition("Ready", "reason"), wide=True),
    ),
    scale=Scale(".spec.podsPerZone", ".status.podsPerZone", ".status.selector"),
    rules=(NAME_RULE,),
)
