"""Parses a StoragePool object into the typed `Pool` that planners take.

In: the object as the API server gives it, which its schema has checked, and the operator's own
settings. Out: `Pool`. Read by the builders in `objects/` and by `planning/plan.py`. Parts of the
spec that are used as they stand keep their members' names, which the schema explains.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Any, NotRequired, TypedDict

from stator_operator import naming
from stator_operator.resources.certificate_plan import DAY_SECONDS
from stator_operator.resources.custom_resource import controller_reference
from stator_operator.resources.pool_schema.gateway import (
    LOAD_BALANCER_DELAY_SECONDS,
    SHUTDOWN_DELAY_SECONDS,
)
from stator_operator.resources.pool_schema.tls import CERTIFICATE_DAYS_DEFAULT
from stator_operator.resources.quantity import amount

# The group that owns volumes: any number but 0 does, since no file in the image belongs to one.
VOLUME_GROUP = 65_532
# The latest that a pod sees a changed Secret: kubelets need up to two minutes.
SECRET_SPREAD_SECONDS = 3_600.0
# So long must every partition have been whole before the next pod goes: a replica that has just
# come back may be about to fall behind again.
SETTLED_SECONDS = 20.0


@dataclass(frozen=True, slots=True)
class PodSettings:
    """The operator's settings for pods, which are the same for all pools.

    `group`: the group that owns volumes; None where the cluster gives one, as OpenShift does.
    """

    image: str
    image_pull_policy: str = "IfNotPresent"
    image_pull_secrets: tuple[str, ...] = ()
    group: int | None = VOLUME_GROUP
    operator_namespace: str = "stator-system"
    metrics_namespaces: tuple[str, ...] = ()
    secret_spread_seconds: float = SECRET_SPREAD_SECONDS
    settled_seconds: float = SETTLED_SECONDS


@dataclass(frozen=True, slots=True)
class Tls:
    """Who makes the pods' certificates: `Operator`, `CertManager` or `None`.

    `issuer`: cert-manager's, as its Certificates name it.
    """

    issued_by: str
    lifetime_seconds: float
    issuer: dict[str, str] | None = None

    @property
    def is_wanted(self) -> bool:
        return self.issued_by != "None"


class Archive(TypedDict):
    """Where backups go, and the names of the Secrets for it."""

    url: str
    keysSecretName: str
    credentialsSecretName: NotRequired[str]
    endpoint: NotRequired[str]
    region: NotRequired[str]
    intervalSeconds: NotRequired[int]


class CaBundle(TypedDict):
    """Where further authorities are: in this entry of either a ConfigMap or a Secret."""

    configMapName: NotRequired[str]
    secretName: NotRequired[str]
    key: str


class Encryption(TypedDict, total=False):
    """Who wraps the volumes' data keys. At least one is named; with both, the KMS."""

    keysSecretName: str
    kmsSocketName: str
    oldKmsSocketName: str


class Region(TypedDict):
    """The pool's settings as a Region of global tables."""

    name: str
    tlsSecretName: str
    service: dict[str, Any]


class Telemetry(TypedDict):
    """Where the pods push, and the share of requests that they trace."""

    otlpEndpoint: str
    traceSampleRatio: NotRequired[float]


class Audit(TypedDict, total=False):
    """What the gateways put on record. Without a `table`, on their standard output."""

    table: str
    data: list[str]
    dataTables: list[str]
    values: str


class Kinesis(TypedDict):
    """The Kinesis endpoint that tables' destinations send to."""

    endpoint: str
    credentialsSecretName: str


class Function(TypedDict):
    """A function that mappings and alarms may call. A queue or a topic has credentials."""

    name: str
    url: str
    credentialsSecretName: NotRequired[str]


@dataclass(frozen=True, slots=True)
class PodOptions:
    """What the spec adds to the pods of a component, in the form that a pod has it."""

    labels: dict[str, str] = field(default_factory=dict)
    annotations: dict[str, str] = field(default_factory=dict)
    priority_class: str | None = None
    affinity: dict[str, Any] = field(default_factory=dict)
    spread: tuple[dict[str, Any], ...] = ()

    def overridden_by(self, part: dict[str, Any]) -> PodOptions:
        """Apply a part of the spec. Labels and annotations add up, and the rest is replaced."""
        return PodOptions(
            self.labels | part.get("podLabels", {}),
            self.annotations | part.get("podAnnotations", {}),
            part.get("priorityClassName", self.priority_class),
            part.get("affinity", self.affinity),
            tuple(part.get("topologySpreadConstraints", self.spread)),
        )


@dataclass(frozen=True, slots=True)
class AutoScaling:
    """The bounds of a zone's pods, and the targets of one pod. `target_disk` is a fraction."""

    pods_min: int
    pods_max: int
    target_cores: float
    target_disk: float
    target_operations: int | None
    scale_out_seconds: int
    scale_in_seconds: int


@dataclass(frozen=True, slots=True)
class GatewayScaling:
    """The most gateways, and the target of one. The fewest are the pool's `gateways`."""

    replicas_max: int
    target_cores: float


@dataclass(frozen=True, slots=True)
class Pool:
    """The pods that are wanted. `resources` are as a container has them.

    `keeps_volumes`: those of pods that the pool gave up stay. `replace_after_seconds`: so long may
    a pod's machine or volume be out of reach before the pod gets another. `is_suspended`: no pods
    at all, for now. `is_in_maintenance`: nothing of it is changed. `pods_by_zone`: what auto
    scaling has decided; it goes before `pods_per_zone`. `certified`: the Services of caches that
    show the pool's certificate. `storage_generation`: which StatefulSets and claims are meant.
    """

    name: str
    namespace: str
    uid: str
    generation: int
    cluster_id: str
    last_incarnation: str | None  # in the status
    zones: tuple[str, ...]
    zone_key: str
    pods_per_zone: int
    volume_size: str
    storage_class: str | None
    resources: dict[str, Any]
    node_selector: dict[str, str]
    tolerations: tuple[dict[str, Any], ...]
    gateways: int
    gateway_resources: dict[str, Any]
    gateway_tls_secret: str | None
    deduplicates_retries: bool
    image: str
    tls: Tls
    annotations: dict[str, str]
    settings: PodSettings
    format_level: int = 0  # the least that is wanted
    keeps_volumes: bool = True
    replace_after_seconds: int = 1_800
    is_suspended: bool = False
    is_in_maintenance: bool = False
    enforces_capacity: bool = False
    has_network_policies: bool = True
    compresses_links: bool = True
    archive: Archive | None = None
    encryption: Encryption | None = None
    region: Region | None = None
    telemetry: Telemetry | None = None
    slow_request_seconds: float | None = None
    log_level: str | None = None
    audit: Audit | None = None
    functions: tuple[Function, ...] = ()
    kinesis: Kinesis | None = None
    prices_config_map: str | None = None
    service_account: str | None = None
    pod_options: PodOptions = field(default_factory=PodOptions)
    gateway_pod_options: PodOptions = field(default_factory=PodOptions)
    gateway_service: dict[str, Any] = field(default_factory=dict)
    shutdown_delay_seconds: int = SHUTDOWN_DELAY_SECONDS
    supervisor_resources: dict[str, Any] | None = None
    variables: tuple[dict[str, Any], ...] = ()
    ca_bundle: CaBundle | None = None
    ip_family_policy: str | None = None
    auto_scaling: AutoScaling | None = None
    gateway_scaling: GatewayScaling | None = None
    pods_by_zone: dict[str, int] = field(default_factory=dict)
    certified: tuple[str, ...] = ()
    storage_generation: int = 0
    moves_per_pod: int | None = None  # None: the image's own default, as for the next
    move_bytes_per_second: int | None = None

    @property
    def certificate_names(self) -> tuple[str, ...]:
        own = naming.certificate_names(self.name, self.namespace, self.certified)
        return tuple(dict.fromkeys((*own, *self.gateway_service.get("dnsNames", ()))))

    def set_name(self, zone: str) -> str:
        """Name the StatefulSet of a zone."""
        return naming.stateful_set_name(self.name, zone, self.storage_generation)

    def pods_in(self, zone: str) -> int:
        """Return how many storage pods a zone is to have."""
        return self.pods_by_zone.get(zone, self.pods_per_zone)

    @property
    def pods(self) -> int:
        """How many storage pods all zones are to have."""
        return sum(map(self.pods_in, self.zones))

    def owner(self) -> dict[str, Any]:
        """Return the owner reference that makes an object a child of the pool."""
        return controller_reference("StoragePool", self.name, self.uid)

    def metadata(self, name: str, component: str) -> dict[str, Any]:
        """Return the metadata of one of the pool's children."""
        return {
            "name": name,
            "namespace": self.namespace,
            "labels": naming.labels(self.name, component),
            "ownerReferences": [self.owner()],
        }


def pool_of(body: dict[str, Any], settings: PodSettings, found_cluster_id: str | None) -> Pool:
    """Parse a StoragePool object into a `Pool`.

    `found_cluster_id` is what running pods of that name say: they and their volumes may be older
    than the object. Without them it is the one in the status, and for a new pool the object's uid.
    """
    spec, metadata = body["spec"], body["metadata"]
    status = body.get("status", {})
    volume, gateway, moves = spec["volume"], spec["gateway"], spec.get("moves", {})
    move_bytes = moves.get("bytesPerSecond")
    return Pool(
        name=metadata["name"],
        namespace=metadata["namespace"],
        uid=metadata["uid"],
        generation=metadata["generation"],
        cluster_id=found_cluster_id or status.get("clusterId") or metadata["uid"],
        last_incarnation=status.get("incarnation"),
        zones=tuple(spec["zones"]),
        zone_key=spec["zoneKey"],
        pods_per_zone=spec["podsPerZone"],
        volume_size=volume["size"],
        storage_class=volume.get("storageClassName"),
        resources=spec["resources"],
        node_selector=spec.get("nodeSelector", {}),
        tolerations=tuple(spec.get("tolerations", ())),
        gateways=gateway.get("autoScaling", {}).get("minReplicas", gateway["replicas"]),
        gateway_resources=gateway["resources"],
        gateway_tls_secret=gateway.get("tlsSecretName"),
        deduplicates_retries=gateway.get("deduplicateRetries", False),
        image=spec.get("image") or settings.image,
        tls=_tls(spec["tls"]),
        annotations=metadata.get("annotations", {}),
        settings=settings,
        format_level=spec.get("formatLevel", 0),
        keeps_volumes=volume["whenScaled"] == "Retain",
        replace_after_seconds=spec["replaceAfterSeconds"],
        is_suspended=spec["suspend"],
        is_in_maintenance=naming.is_asked(
            metadata.get("annotations", {}), naming.MAINTENANCE_ANNOTATION
        ),
        enforces_capacity=spec.get("enforceCapacity", False),
        has_network_policies=spec.get("networkPolicy", {}).get("enabled", True),
        compresses_links=spec.get("linkCompression", True),
        archive=spec.get("archive"),
        encryption=spec.get("encryption"),
        telemetry=spec.get("telemetry"),
        slow_request_seconds=spec.get("slowRequestSeconds"),
        log_level=spec.get("logLevel"),
        audit=spec.get("audit"),
        region=spec.get("region"),
        functions=tuple(spec.get("functions", ())),
        kinesis=spec.get("kinesis"),
        prices_config_map=spec.get("pricesConfigMapName"),
        service_account=spec.get("serviceAccountName"),
        pod_options=PodOptions().overridden_by(spec),
        gateway_pod_options=PodOptions().overridden_by(spec).overridden_by(gateway),
        gateway_service=gateway.get("service", {}),
        shutdown_delay_seconds=_shutdown_delay_seconds(gateway),
        supervisor_resources=spec.get("supervisor", {}).get("resources"),
        variables=tuple(spec.get("env", ())),
        ca_bundle=spec.get("caBundle"),
        ip_family_policy=spec.get("ipFamilyPolicy"),
        auto_scaling=_auto_scaling(spec) if "autoScaling" in spec else None,
        gateway_scaling=_gateway_scaling(gateway) if "autoScaling" in gateway else None,
        moves_per_pod=moves.get("perPod"),
        move_bytes_per_second=None if move_bytes is None else int(amount(move_bytes)),
    )


def _shutdown_delay_seconds(gateway: dict[str, Any]) -> int:
    is_balanced = gateway.get("service", {}).get("type") == "LoadBalancer"
    default = LOAD_BALANCER_DELAY_SECONDS if is_balanced else SHUTDOWN_DELAY_SECONDS
    return int(gateway.get("shutdownDelaySeconds", default))


def _auto_scaling(spec: dict[str, Any]) -> AutoScaling:
    scaling = spec["autoScaling"]
    return AutoScaling(
        pods_min=scaling["minPodsPerZone"],
        pods_max=scaling["maxPodsPerZone"],
        target_cores=_target_cores(spec),
        target_disk=scaling["targetDiskPercent"] / 100,
        target_operations=scaling.get("targetOperationsPerSecond"),
        scale_out_seconds=scaling["scaleOutAfterSeconds"],
        scale_in_seconds=scaling["scaleInAfterSeconds"],
    )


def _gateway_scaling(gateway: dict[str, Any]) -> GatewayScaling:
    return GatewayScaling(gateway["autoScaling"]["maxReplicas"], _target_cores(gateway))


def _target_cores(part: dict[str, Any]) -> float:
    """Return how many cores a pod should use.

    A process serves on one core, however many it requests. If it requests none, one is assumed.
    """
    requested = amount(part["resources"]["requests"]["cpu"])
    cores = requested if 0 < requested < 1 else 1
    return float(cores * part["autoScaling"]["targetCpuPercent"] / 100)


def audit_sink(audit: Audit) -> str:
    """Return where a pool's audit goes, in the form of the `--audit` option."""
    return f"table:{audit['table']}" if "table" in audit else "-"


def _tls(spec: dict[str, Any]) -> Tls:
    days = spec.get("certificateDays", CERTIFICATE_DAYS_DEFAULT)
    return Tls(spec["issuedBy"], days * DAY_SECONDS, spec.get("issuer"))
