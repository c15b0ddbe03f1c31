"""StoragePool: storage pods over zones, and the gateway before them. Tables live in pools.

Read by `storage_pool.py`, which makes it the type that planners take. A Table that carries
`storage` carries what stands here as `SPEC`. Invariant: what a running pool cannot follow (another
storage class, a smaller volume, a zone less) the API server refuses.
"""

from __future__ import annotations

from dataclasses import replace

from stator_operator.naming import POOL_NAME_CHARACTERS_MAX, POOL_NAME_PATTERN
from stator_operator.resources.custom_resource import Column, Resource, Scale, condition
from stator_operator.resources.pod_schema import POD_FIELDS
from stator_operator.resources.pool_scaling_schema import (
    GATEWAY_SCALING,
    GATEWAYS_MAX,
    PODS_PER_ZONE_MAX,
    STORAGE_SCALING,
    scaling_status,
)
from stator_operator.resources.schema import (
    OBJECT_NAME,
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
    stays_or_stays_away,
    unchangeable,
)

# A partition has three replicas, no two of them in one zone.
ZONES_MIN = 3
ZONES_MAX = 9
# A machine that starts again is back within minutes, and its volume with it.
REPLACE_AFTER_SECONDS_MIN = 60
REPLACE_AFTER_SECONDS_MAX = 604_800
MOVES_PER_POD_MAX = 64
LABEL_VALUE_CHARACTERS_MAX = 63
LABEL_KEY_CHARACTERS_MAX = 317  # a DNS name of 253, a slash, a name of 63
LABEL_VALUE_PATTERN = "^[A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?$"
CERTIFICATE_DAYS_DEFAULT = 90
CERTIFICATE_DAYS_MAX = 825
ZONE_KEY_DEFAULT = "topology.kubernetes.io/zone"
# Fixed, so that whoever may make a pool cannot have any other folder of a machine mounted.
KMS_PATH = "/var/run/stator-kms"


def resources(description: str, cpu: str, memory: str) -> Structure:
    """Requests and limits of a container. `cpu` and `memory` are what it asks for by default."""

    def amounts(what: str, cpu: str | None, memory: str | None) -> Structure:
        fields = {
            "cpu": quantity("Processor time, in cores.", default=cpu),
            "memory": quantity("Memory.", default=memory),
        }
        return Structure(what, fields, default={} if cpu else None)

    return Structure(
        description,
        {
            "requests": amounts("What a pod is sure to have.", cpu, memory),
            "limits": amounts("What a pod may not go beyond.", None, None),
        },
        default={},
    )


VOLUME = Structure(
    "The volume of each storage pod.",
    {
        "size": quantity(
            "How large each volume is. It can grow. It can be lowered only while the volumes have"
            " not got it, and only as far as status.volumeSizeMin.",
            Rule(
                "!isQuantity(self) || quantity(self).compareTo(quantity('1Gi')) >= 0",
                "a volume has at least 1Gi",
            ),
        ),
        "storageClassName": object_name(
            "The storage class. Without it, the cluster's default.",
            unchangeable("storageClassName"),
        ),
        "whenScaled": Text(
            "What becomes of the volume of a pod that the pool gave up, once it is empty.",
            values=("Retain", "Delete"),
            default="Retain",
        ),
    },
    required=("size",),
    rules=(stays_or_stays_away("storageClassName", "storageClassName"),),
)

VOLUME_SIZE_MIN = quantity(
    "The least size that the volumes' size can be set back to. It is there only while the storage"
    " class has not given the size that is asked for."
)


def never_shrinks(part: str) -> Rule:
    """A rule for a whole object, since it needs the status. `part` is the path of a pool's spec."""
    new, old = (f"{each}.{part}.volume.size" for each in ("self", "oldSelf"))
    least = "oldSelf.status.volumeSizeMin"
    return Rule(
        f"!has(self.{part}) || !has(oldSelf.{part}) || !isQuantity({new}) || !isQuantity({old})"
        f" || quantity({new}).compareTo(quantity({old})) >= 0"
        f" || (has(oldSelf.status) && has({least})"
        f" && quantity({new}).compareTo(quantity({least})) >= 0)",
        "volumes cannot shrink: only a size that they have not got can be taken back, as far as"
        " status.volumeSizeMin",
        at=f".{part}.volume.size",
    )


TOLERATIONS = ListOf(
    "Taints of nodes that pods may stand on all the same, as in a pod.",
    Structure(
        "A taint that is tolerated.",
        {
            "key": Text("The taint's key. Without it, any.", LABEL_KEY_CHARACTERS_MAX),
            "operator": Text("How keys are compared.", values=("Exists", "Equal"), default="Equal"),
            "value": Text("The taint's value.", LABEL_VALUE_CHARACTERS_MAX),
            "effect": Text(
                "The taint's effect. Without it, any.",
                values=("NoSchedule", "PreferNoSchedule", "NoExecute"),
            ),
        },
        rules=(
            Rule(
                "self.operator != 'Exists' || !has(self.value) || self.value == ''",
                "with the operator Exists there is no value",
                at=".value",
            ),
        ),
    ),
    items_max=16,
)

GATEWAY = Structure(
    "The pods that clients speak to.",
    {
        "replicas": Integer("How many gateway pods there are.", 1, GATEWAYS_MAX, 2),
        "autoScaling": GATEWAY_SCALING,
        "resources": resources("What a gateway pod has.", "500m", "512Mi"),
        "tlsSecretName": object_name(
            "The Secret (kubernetes.io/tls) of the certificate that clients are shown; without it"
            " gateways speak plainly. POOL-tls is the pool's own, which its ca.crt verifies."
        ),
        "deduplicateRetries": Boolean(
            "Whether a write is done once however often an SDK retries it. Makes writes slower."
        ),
    },
    default={},
)

TLS = Structure(
    "How pods know each other: they speak with nobody who has no certificate of their authority.",
    {
        "issuedBy": Text(
            "Who makes the certificates: the Operator, with an authority of its own for each pool;"
            " CertManager; or None, and pods speak plainly, which is for trials.",
            values=("Operator", "CertManager", "None"),
            default="Operator",
            rules=(unchangeable("issuedBy"),),
        ),
        "issuer": Structure(
            "The issuer of cert-manager: one that gives ca.crt.",
            {
                "name": object_name("Its name."),
                "kind": Text(
                    "Issuer or ClusterIssuer, or another issuer's.",
                    63,
                    pattern="^[A-Za-z0-9]*$",
                    default="Issuer",
                ),
                "group": Text(
                    "The API group of its kind.",
                    253,
                    pattern=f"^({OBJECT_NAME})?$",
                    default="cert-manager.io",
                ),
            },
            required=("name",),
        ),
        "certificateDays": Integer(
            "For how many days a certificate is good. It is replaced when a third is left.",
            1,
            CERTIFICATE_DAYS_MAX,
            CERTIFICATE_DAYS_DEFAULT,
        ),
    },
    # The API server holds a default itself against the rules, before it fills in what is within.
    default={"issuedBy": "Operator"},
    rules=(
        Rule(
            "(self.issuedBy == 'CertManager') == has(self.issuer)",
            "an issuer is named with issuedBy CertManager, and only with it",
            at=".issuer",
        ),
    ),
)

ARCHIVE = Structure(
    "The object store of backups and point-in-time recovery, also that of exports and imports.",
    {
        "url": Text(
            "Bucket and prefix: s3://BUCKET/PREFIX, gs://BUCKET/PREFIX or az://CONTAINER/PREFIX.",
            512,
            pattern="^(s3|gs|az)://[a-z0-9][-a-z0-9._]{1,61}[a-z0-9](/[-\\w][-\\w.]*)*/?$",
        ),
        "endpoint": Text(
            "The store's address, where it is not the cloud's own.",
            512,
            pattern="^https?://[^\\s/@]+(/\\S*)?$",
        ),
        "region": Text("The bucket's region.", 64, 1),
        "credentialsSecretName": object_name(
            "A Secret with entries such as AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY."
        ),
        "keysSecretName": object_name(
            "A Secret whose entry `keys` has the keys that encrypt the archive, 32 bytes a line in"
            " base64 or hex. Keep a copy outside the cluster: nothing is restored without them."
        ),
    },
    required=("url", "keysSecretName"),
)

ENCRYPTION = Structure(
    "Encrypts the volumes' data, but for sort keys. It can be added later, and then stays.",
    {
        "keysSecretName": object_name(
            "A Secret whose entry `keys` has the keys, 32 bytes a line in base64 or hex; the first"
            " wraps. `keys.NAME` is the key NAME of tables. Keep a copy outside the cluster."
        ),
        "kmsSocketName": Text(
            f"The socket of a KMS v2 plugin in {KMS_PATH} of each machine. It takes the Secret's"
            " place. The namespace must allow hostPath volumes.",
            40,
            1,
            "^[a-z0-9][-a-z0-9._]*$",
        ),
        "oldKmsSocketName": Text(
            "The socket that kmsSocketName named before. It unwraps until the new plugin has"
            " wrapped all data keys.",
            40,
            1,
            "^[a-z0-9][-a-z0-9._]*$",
        ),
    },
    rules=(
        Rule(
            "has(self.keysSecretName) || has(self.kmsSocketName)",
            "encryption needs keysSecretName or kmsSocketName",
        ),
        Rule(
            "!has(oldSelf.keysSecretName)"
            " || has(self.keysSecretName) && self.keysSecretName == oldSelf.keysSecretName",
            "keysSecretName stays: change the keys in the Secret",
        ),
        Rule(
            "has(self.kmsSocketName) || !has(oldSelf.kmsSocketName)",
            "kmsSocketName cannot be taken away",
        ),
        Rule(
            "!has(oldSelf.kmsSocketName) || !has(self.kmsSocketName)"
            " || self.kmsSocketName == oldSelf.kmsSocketName"
            " || has(self.oldKmsSocketName) && self.oldKmsSocketName == oldSelf.kmsSocketName",
            "to change kmsSocketName, give its present value as oldKmsSocketName",
        ),
        Rule(
            "has(self.kmsSocketName) || !has(self.oldKmsSocketName)",
            "oldKmsSocketName needs kmsSocketName",
        ),
    ),
)


def region_name(description: str, *rules: Rule) -> Text:
    return Text(description, 63, 1, "^[a-z]([-a-z0-9]*[a-z0-9])?$", rules=rules)


REGION_SERVICE = Structure(
    "The Service POOL-region, at whose port 8002 other Regions reach the gateways.",
    {
        "type": Text(
            "Its type.", values=("ClusterIP", "NodePort", "LoadBalancer"), default="ClusterIP"
        ),
        "nodePort": Integer("Its port on the nodes. Without it, Kubernetes chooses.", 1, 65_535),
        "annotations": TextByName("Its annotations, as load balancers read them.", 32, 1_024),
        "loadBalancerSourceRanges": ListOf(
            "Who a load balancer lets in.", Text("A range, such as 10.0.0.0/8.", 64, 1), 64
        ),
    },
    default={},
)

REGION = Structure(
    "Makes the pool a Region of global tables. It can be added later, and then stays.",
    {
        "name": region_name("Its name, such as eu-west-1.", unchangeable("a Region's name")),
        "tlsSecretName": object_name(
            "A Secret with tls.crt and tls.key for the DNS name NAME.region.stator, and ca.crt,"
            " which verifies the other Regions."
        ),
        "service": REGION_SERVICE,
    },
    required=("name", "tlsSecretName"),
)

# What a pod would refuse to start with is refused here, and so is `$`, which a kubelet expands.
PORT_PATTERN = (
    "[1-9][0-9]{0,3}|[1-5][0-9]{4}|6[0-4][0-9]{3}|65[0-4][0-9]{2}|655[0-2][0-9]|6553[0-5]"
)
ORIGIN_PATTERN = rf"https?://(\w[-\w.]*|\[[0-9A-Fa-f:.]+\])(:({PORT_PATTERN}))?"
URL_PATTERN = rf"^{ORIGIN_PATTERN}(/[-\w./~%]*)?$"
TELEMETRY = Structure(
    "Where the pods push metrics and traces. A change starts the pods anew, one by one.",
    {
        "otlpEndpoint": Text(
            "The collector that takes OTLP over HTTP, such as http://collector.monitoring:4318.",
            512,
            pattern=URL_PATTERN,
        ),
        "traceSampleRatio": Number(
            "The share of requests that are traced. Without it, 0.001.", 0, 1
        ),
    },
    required=("otlpEndpoint",),
)
TABLE_NAME = Text("The name of a table.", 255, 3, "^[a-zA-Z0-9_.-]+$")
AUDIT = Structure(
    "Gateways put management acts on record, by default on their standard output. A change starts"
    " them anew, one by one.",
    {
        "table": replace(TABLE_NAME, description="The table that takes the records. It is made."),
        "data": ListOf(
            "Which acts on items are recorded too.",
            Text("A kind of act.", values=("reads", "writes", "refusals")),
            items_max=3,
            is_set=True,
        ),
        "dataTables": ListOf(
            "Only on these tables. Without it, on all.", TABLE_NAME, items_max=100, is_set=True
        ),
        "values": Text(
            "Which values of items their records show. Without it, none.",
            values=("none", "keys", "all"),
        ),
    },
)
_HOST = ORIGIN_PATTERN.removeprefix("https?://")
_QUEUE = (
    rf"s[nq]s\+{ORIGIN_PATTERN}/[0-9]{{12}}/[-\w]{{1,256}}(\.fifo)?(\?region=[-a-z0-9]{{1,40}})?"
)
QUEUE_PATTERN = f"^{_QUEUE}$"
TARGET_PATTERN = rf"^((opensearch|sns|sqs)\+https?|s3)://{_HOST}(/[-\w.=/]*)?"  # no query yet
FUNCTIONS = ListOf(
    "Functions that mappings of Lambda's API and alarms' actions may call. Trigger objects need"
    " none. A change starts the supervisors anew.",
    Structure(
        "A function.",
        {
            "name": Text("Its FunctionName.", 64, 1, "^[-\\w]+$"),
            "url": Text(
                "What answers Lambda's Invoke. Without a path, Lambda's for this name. Or a queue"
                " or topic: sqs+https://HOST/ACCOUNT/NAME, sns+https://HOST/ACCOUNT/NAME.",
                512,
                pattern=f"{URL_PATTERN}|{QUEUE_PATTERN}",
            ),
            "credentialsSecretName": object_name(
                "For a queue or topic, a Secret as that for Kinesis, perhaps with a ca.crt."
                " No supervisor starts without it."
            ),
        },
        required=("name", "url"),
        rules=(
            Rule(
                "self.url.startsWith('http') != has(self.credentialsSecretName)",
                "a queue or topic needs credentialsSecretName, and no other function has one",
            ),
        ),
    ),
    items_max=100,
    keys=("name",),
)
ALLOWED_TARGETS = ListOf(
    "Where ScheduledExports may write, and Triggers may send besides their namespace's Services.",
    Text(
        "A URL, allowed with all below it, such as opensearch+https://HOST or s3://BUCKET/A.",
        512,
        pattern=f"{TARGET_PATTERN}$",
    ),
    items_max=100,
    is_set=True,
)
KINESIS = Structure(
    "The Kinesis that tables' destinations send to. A change starts the supervisors anew.",
    {
        "endpoint": Text(
            "Its URL, such as https://kinesis.us-east-1.amazonaws.com.",
            512,
            pattern=f"^{ORIGIN_PATTERN}/?$",
        ),
        "credentialsSecretName": object_name(
            "A Secret with AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and perhaps AWS_SESSION_TOKEN."
            " No supervisor starts without them."
        ),
    },
    required=("endpoint", "credentialsSecretName"),
)

MOVES = Structure(
    "Limits for copying replicas between storage pods, as in a repair. They are each pod's own.",
    {
        "perPod": Integer(
            "How many replicas a pod sends at a time, and how many it receives. Without it, 4."
            " A change starts the supervisors anew.",
            1,
            MOVES_PER_POD_MAX,
        ),
        "bytesPerSecond": quantity(
            "How fast a pod copies, in all its moves together, such as 100Mi. Without it, as fast"
            " as it can, but 16Mi a second while clients wait for a processor. A change restarts"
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
            "The zones, by the values of the nodes' zone label. One more can be added."
            " Without them, a StoragePool gets the first three that nodes stand in.",
            Text("A zone.", LABEL_VALUE_CHARACTERS_MAX, 1, LABEL_VALUE_PATTERN),
            items_min=ZONES_MIN,
            items_max=ZONES_MAX,
            is_set=True,
            rules=(Rule("oldSelf.all(zone, zone in self)", "a zone cannot be taken away"),),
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
        "resources": resources("What a storage pod has.", "500m", "1Gi"),
        "image": Text("The image of all pods. Without it, the operator's own.", 512, 1),
        "nodeSelector": TextByName("Further labels of the nodes that pods stand on.", 16, 63),
        "tolerations": TOLERATIONS,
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
        "gateway": GATEWAY,
        "tls": TLS,
        "archive": ARCHIVE,
        "encryption": ENCRYPTION,
        "region": REGION,
        "telemetry": TELEMETRY,
        "slowRequestSeconds": Number(
            "Pods log each request that takes this long; 0 logs none. Without it, 0.5.", 0, 3_600
        ),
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
        Rule("has(self.region) || !has(oldSelf.region)", "a region cannot be taken away"),
        Rule(
            "has(self.encryption) || !has(oldSelf.encryption)",
            "encryption cannot be taken away: the volumes could not be read",
        ),
    ),
)

STATUS = status_schema(
    "What there is.",
    {
        "clusterId": Text(
            "What the pods of this pool know each other by. It outlives the object.", 64
        ),
        "podsPerZone": Integer("How many storage pods the zone with the fewest has.", 0),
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
        required=("volume",),
        rules=(
            *SPEC.rules,
            Rule("has(self.zones) || !has(oldSelf.zones)", "zones cannot be taken away"),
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
    rules=(NAME_RULE, never_shrinks("spec")),
)
