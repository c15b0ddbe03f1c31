"""Changes of objects that the API server takes and refuses, and pools and partitions for tests.

`table_specs.py` has what is refused of a new Table; together they meet every rule of every
resource, which `test_custom_resource.py` counts.
"""

from __future__ import annotations

import copy
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

import table_specs
from samples.sample_backups import ARCHIVE, SPECS
from samples.sample_placement import INTERNAL, SCHEDULING
from samples.sample_regions import AP, EU, REGION, global_table_spec, strong_spec
from samples.sample_trigger import QUEUE, trigger_spec
from table_specs import Spec, index, key

Object = dict[str, Any]
Start = Callable[[], Object]
ENTRY = {"name": "store", "key": "token"}
_PODS = {"minPodsPerZone": 1, "maxPodsPerZone": 3}
PATH = "../../team-b/secrets/x"


def an_object(kind: str, spec: Spec, name: str = "one", status: Spec | None = None) -> Object:
    made = {
        "apiVersion": "stator.dev/v1alpha1",
        "kind": kind,
        "metadata": {"name": name},
        "spec": spec,
    }
    return made if status is None else {**made, "status": status}


def table(spec: Spec | None = None, name: str = "one") -> Object:
    return an_object("Table", spec or table_specs.plain(), name)


def rich_table() -> Object:
    return table(table_specs.with_indexes())


def vector_table() -> Object:
    return table(table_specs.with_vectors())


def own_storage() -> Object:
    spec = table_specs.plain() | {"storage": pool_spec()}
    del spec["pool"]
    return table(spec)


def pool_spec() -> Spec:
    return {"zones": ["a", "b", "c"], "volume": {"size": "10Gi", "storageClassName": "fast"}}


def pool() -> Object:
    return an_object("StoragePool", pool_spec())


def full_pool() -> Object:
    """Everything that a StoragePool can say."""
    toleration = {"key": "database", "operator": "Exists", "effect": "NoSchedule"}
    return an_object(
        "StoragePool",
        pool_spec()
        | {
            "zoneKey": "example.com/rack",
            "podsPerZone": 2,
            "resources": {"requests": {"cpu": "2", "memory": "4Gi"}, "limits": {"memory": "4Gi"}},
            "image": "registry.example.com/stator:1",
            "nodeSelector": {"disk": "ssd"},
            "tolerations": [toleration],
            **SCHEDULING,
            "gateway": {"replicas": 3, "tlsSecretName": "default-tls", "deduplicateRetries": True},
            "tls": {"issuedBy": "CertManager", "issuer": {"name": "inner"}, "certificateDays": 30},
            "replaceAfterSeconds": 3_600,
            "keepDeletedSeconds": 3_600,
            "moves": {"perPod": 8, "bytesPerSecond": "100Mi"},
            "suspend": True,
            "enforceCapacity": True,
            "region": REGION,
            "audit": {"table": "audit", "data": ["reads"], "dataTables": ["abc"], "values": "keys"},
            "telemetry": {"otlpEndpoint": "https://otel.example:65535/in", "traceSampleRatio": 0.5},
            "slowRequestSeconds": 0.25,
            "logLevel": "debug",
            "linkCompression": False,
            "functions": [{"name": "mail", "url": "https://mail.example:8443/send"}],
            "kinesis": {"endpoint": "https://kinesis.example", "credentialsSecretName": "kinesis"},
            "pricesConfigMapName": "prices",
            "serviceAccountName": "backups",
            "podLabels": {"azure.workload.identity/use": "true"},
            "podAnnotations": {"example.com/team": "music"},
            "env": [
                {"name": "A", "value": "b"},
                {"name": "B", "valueFrom": {"secretKeyRef": ENTRY}},
            ],
            "caBundle": {"configMapName": "store-ca"},
            "ipFamilyPolicy": "PreferDualStack",
            "encryption": {"keysSecretName": "keys", "kmsSocketName": "kms.sock"},
        },
    )


def global_table() -> Object:
    return an_object("GlobalTable", global_table_spec())


def strong() -> Object:
    return an_object("GlobalTable", strong_spec(AP))


def trigger() -> Object:
    return an_object("Trigger", trigger_spec())


def timed_trigger() -> Object:
    start = {"startingPosition": "AtTimestamp", "startingPositionTimestamp": "2026-11-20T09:00:00Z"}
    return an_object("Trigger", trigger_spec(**start))


def index_trigger() -> Object:
    return an_object("Trigger", trigger_spec(target={"url": "opensearch+https://a.b.svc:9200/c"}))


def windowed_trigger() -> Object:
    return an_object("Trigger", trigger_spec(tumblingWindowInSeconds=5))


def cache(name: str = "shop") -> Object:
    return an_object("Cache", {"memory": "1Gi"}, name)


def _first_region(**members: Any) -> Callable[[Object], None]:
    return lambda made: made["spec"]["regions"][0].update(members)


def overriding() -> Object:
    kept = table_specs.with_indexes()["globalSecondaryIndexes"]
    overrides = {"globalSecondaryIndexes": kept, "localSecondaryIndexes": [], "vectorIndexes": []}
    return an_object("Restore", _sample("Restore")()["spec"] | {"overrides": overrides})


def partition() -> Object:
    spec = {"pool": "default", "partitionId": 7, "tableName": "Music"}
    return an_object("Partition", spec, status=partition_status())


def partition_status() -> Spec:
    whole = {"start": "0" * 16, "end": "f" * 16}
    replica = {"nodeId": "n1", "pod": "default-a-0", "zone": "a", "role": "Leader", "lag": 0}
    return {"range": whole, "rangeEpoch": 2, "membersEpoch": 3, "replicas": [replica]}


@dataclass(frozen=True)
class Case:
    """An object, a change of it, and words of the refusal; None: it is taken."""

    name: str
    start: Start
    change: Callable[[Object], object]
    words: str | None = None

    def changed(self) -> Object:
        made = copy.deepcopy(self.start())
        self.change(made)
        return made


def global_indexes(made: Object) -> list[Spec]:
    indexes: list[Spec] = made["spec"]["globalSecondaryIndexes"]
    return indexes


def _set(path: str, value: Any) -> Callable[[Object], object]:
    """Set a member, by its path below the spec or, from `metadata` or `status` on, the object."""
    names = path.split(".")

    def change(made: Object) -> None:
        place = made if names[0] in ("metadata", "status") else made["spec"]
        for name in names[:-1]:
            place = place.setdefault(name, {})
        place[names[-1]] = value

    return change


def _drop(name: str) -> Callable[[Object], object]:
    return lambda made: made["spec"].pop(name)


def _stream(view_type: str | None) -> Spec:
    return {"streamEnabled": bool(view_type)} | ({"streamViewType": view_type} if view_type else {})


def _streaming() -> Object:
    return table(table_specs.plain() | {"streamSpecification": _stream("NEW_IMAGE")})


def _expiring() -> Object:
    return table(table_specs.plain() | {"timeToLive": {"attributeName": "Ends", "enabled": True}})


def _scaled() -> Object:
    spec, bounds = table_specs.with_indexes(), {"minCapacity": 5, "maxCapacity": 100}
    day = {"name": "day", "schedule": "cron(0 8 ? * MON-FRI *)", "minCapacity": 50}
    for part in (spec, *spec["globalSecondaryIndexes"]):
        write = bounds | {"targetValue": 70, "scaleInCooldown": 60, "schedules": [day]}
        part["autoScaling"] = {"read": dict(bounds), "write": write}
    return table(spec | {"billingMode": "PROVISIONED"})


def _with_settings() -> Object:
    spec, capacity = (
        table_specs.with_indexes(),
        {
            "onDemandThroughput": {"maxReadRequestUnits": 7},
            "warmThroughput": {"writeUnitsPerSecond": 5_000},
        },
    )
    spec["globalSecondaryIndexes"][0] |= capacity
    key = {"sseType": "KMS", "kmsMasterKeyId": "alias/orders"}
    policy = {"Statement": [{"Effect": "Deny", "Principal": "*", "Action": "*", "Resource": "*"}]}
    settings = {"sseSpecification": key, "resourcePolicy": policy, "tableClass": "STANDARD"}
    return table(spec | capacity | settings)


def _with_service(**members):
    return _set("gateway", {"service": members})


def _with_variable(**members: Any) -> Callable[[Object], object]:
    return _set("env", [{"name": "A"} | members])


def _sample(kind: str) -> Start:
    return lambda: an_object(kind, SPECS[kind])


def _whole_pool() -> Object:
    return an_object("Restore", {"all": True, "pool": "default"})


# Of a new object. What is refused of a Table's spec is in table_specs.REFUSED.
def _teams(*prefixes):
    return _set(
        "teams", [{"namespace": f"n{n}", "tablePrefix": it} for n, it in enumerate(prefixes)]
    )


NEW = (
    Case("most teams", pool, _teams(*(f"{n:063}." for n in range(200)))),
    Case("nested prefixes", pool, _teams("a-", "b-", "a-b-"), "begins with another's"),
    Case("equal prefixes", pool, _teams("a.", "a."), "begins with another's"),
    Case("a wildcard prefix", pool, _teams("a*"), "should match"),
    Case(
        "teams without TLS",
        lambda: an_object("StoragePool", pool_spec() | {"tls": {"issuedBy": "None"}}),
        _teams("a."),
        "teams need tls",
    ),
    Case("a plain table", table, lambda made: None),
    Case("a cache with TLS", cache, _set("tls", {"enabled": True, "secretName": "own"})),
    Case("a Secret without TLS", cache, _set("tls", {"secretName": "own"}), "needs enabled: true"),
    Case("a tiny cache", cache, _set("memory", "1k"), "between 1Mi and 1Ti"),
    Case("a cache of no size", cache, _set("memory", "much"), "must be a quantity"),
    Case("a cache's odd name", cache, lambda it: it.update(cache("a--b")), "single hyphens"),
    Case("a trigger of two members", trigger, _set("service", {"name": "handler"})),
    Case("a host for a Service", trigger, _set("service.name", "a.example"), "should match"),
    Case("a host in a path", trigger, _set("service.path", "@a.example/"), "should match"),
    Case("a young record", trigger, _set("maximumRecordAgeInSeconds", 59), "is -1, or at least 60"),
    Case("no time to start", timed_trigger, _drop("startingPositionTimestamp"), "only with it"),
    Case(
        "items in windows",
        windowed_trigger,
        _set("startingPosition", "ExistingItems"),
        "existing items have no times",
    ),
    Case("a bucket", index_trigger, _set("target.url", "s3://lake/a?seconds=60&megabytes=1")),
    Case("a URL's password", index_trigger, _set("target.url", "s3://a:b@c/d"), "should match"),
    Case("no target", index_trigger, _drop("target"), "either service or target"),
    Case("two targets", index_trigger, _set("service", {"name": "a"}), "either service or target"),
    Case("a windowed index", index_trigger, _set("tumblingWindowInSeconds", 5), "need a service"),
    Case("a failure's queue", trigger, _set("onFailure", {"url": QUEUE})),
    Case("a failure's bucket", trigger, _set("onFailure", {"url": "s3://lake"}), "should match"),
    Case("a pool's queue", pool, _set("functions", [{"name": "a", "url": QUEUE}]), "needs credent"),
    Case("CloudEvents", trigger, _set("protocol", "CloudEvents")),
    Case("windowed events", windowed_trigger, _set("protocol", "CloudEvents"), "need the protocol"),
    Case("a policy as text", _with_settings, _set("resourcePolicy", "{}")),
    Case("policy, key, class and caps", _with_settings, lambda made: None),
    Case(
        "a key that is off",
        _with_settings,
        _set("sseSpecification.enabled", False),
        "needs enabled",
    ),
    Case(
        "a key of no type", table, _set("sseSpecification.kmsMasterKeyId", "a"), "needs the sseType"
    ),
    Case(
        "caps and units",
        _scaled,
        _set("onDemandThroughput.maxReadRequestUnits", 1),
        "only PAY_PER_REQUEST has",
    ),
    Case("no caps and units", _scaled, _set("onDemandThroughput", {})),
    Case(
        "caps and units of an index",
        _scaled,
        lambda made: global_indexes(made)[0].update(onDemandThroughput={"maxWriteRequestUnits": 1}),
        "only indexes of PAY_PER_REQUEST",
    ),
    Case("a path for a Secret", pool, _set("gateway.tlsSecretName", PATH), "tlsSecretName"),
    Case("a path for a pool", table, _set("pool", "../b/storagepools/c"), "spec.pool"),
    Case("a pool without zones", pool, _drop("zones")),
    Case("a collector at IPv6", full_pool, _set("telemetry.otlpEndpoint", "http://[fd00::1]:4318")),
    Case(
        "all pods fenced",
        pool,
        _set("podAnnotations", {"stator.dev/fenced": "true"}),
        "are the operator's",
    ),
    Case(
        "another component",
        pool,
        _set("podLabels", {"app.kubernetes.io/component": "a"}),
        "sets the labels",
    ),
    Case("a needless class", pool, _with_service(loadBalancerClass="a"), "need the type LoadB"),
    Case("a needless port", pool, _with_service(nodePorts={"http": 1}), "need the type NodePort"),
    Case("public on EKS", pool, _with_service(**INTERNAL), "set loadBalancerClass"),
    Case("a pool's name", pool, _with_service(dnsNames=["a-storage.b.svc"]), "by such a name"),
    Case("an IP address", pool, _with_service(dnsNames=["10.0.0.1"]), "dnsNames"),
    Case("another address", pool, _with_variable(name="POD_IP"), "the operator sets POD_IP"),
    Case("a value from nowhere", pool, _with_variable(valueFrom={}), "valueFrom has either"),
    Case(
        "two values",
        pool,
        _with_variable(value="a", valueFrom={"configMapKeyRef": ENTRY}),
        "a value or valueFrom",
    ),
    Case("two bundles", full_pool, _set("caBundle.secretName", "a"), "caBundle has either"),
    Case("all is scaled, without units", _scaled, lambda made: None),
    Case(
        "reads with neither units nor scaling",
        _scaled,
        lambda made: made["spec"]["autoScaling"].pop("read"),
        "PROVISIONED has a provisionedThroughput",
    ),
    Case("bounds cross", _scaled, _set("autoScaling.read.minCapacity", 101), "cannot be less than"),
    Case("all units in use", _scaled, _set("autoScaling.read.targetValue", 100), "targetValue"),
    Case(
        "a cooldown of no policy",
        _scaled,
        _set("autoScaling.read.scaleInCooldown", 60),
        "need a targetValue",
    ),
    Case(
        "a schedule that sets nothing",
        _scaled,
        _set("autoScaling.read.schedules", [{"name": "day", "schedule": "rate(1 day)"}]),
        "a schedule sets minCapacity",
    ),
    Case("an archive", pool, _set("archive", ARCHIVE | {"endpoint": "http://store:9000"})),
    Case("an archive without keys", pool, _set("archive", {"url": "gs://abc"}), "keysSecretName"),
    Case(
        "an archive in a pod",
        pool,
        _set("archive", ARCHIVE | {"url": "file:///tmp"}),
        "spec.archive.url",
    ),
    Case("a port too high", full_pool, _set("telemetry.otlpEndpoint", "http://c:65536"), "otlp"),
    Case("more traces than requests", full_pool, _set("telemetry.traceSampleRatio", 1.5), "Ratio"),
    Case("a Region without certificate", pool, _set("region", {"name": "eu-1"}), "tlsSecretName"),
    Case("a Region's odd name", full_pool, _set("region.name", "EU west"), "spec.region.name"),
    Case("a Region at IPv6", global_table, _first_region(endpoint="[::1]:65535")),
    Case("a URL for an endpoint", global_table, _first_region(endpoint="https://a:1"), "HOST:PORT"),
    Case("no such port", global_table, _first_region(endpoint="a:65536"), "HOST:PORT"),
    Case("an accepted loss", global_table, _first_region(givenUp=True, acceptLoss=True)),
    Case("a loss in advance", global_table, _first_region(acceptLoss=True), "needs givenUp"),
    Case("a loss of any table", global_table, _first_region(givenUpTableId="*"), "givenUpTableId"),
    Case("a merge of any table", global_table, _first_region(mergeTableId="*"), "mergeTableId"),
    Case("one Region twice", global_table, _first_region(name="us-east-1"), "Duplicate value"),
    Case("three strong replicas", strong, _drop("witness")),
    Case("two strong Regions", global_table, _set("consistency", "Strong"), "has three Regions"),
    Case("an eventual witness", strong, _drop("consistency"), "needs consistency: Strong"),
    Case("an unlisted witness", strong, _set("witness.region", "a-1"), "list the witness"),
    Case("36 days", table, _set("pointInTimeRecovery.recoveryPeriodInDays", 36), "equal to 35"),
    Case("a whole pool", _whole_pool, _set("time", "2026-11-20T09:41:00Z")),
    Case("a pool as one table", _whole_pool, _set("tableName", "Music"), "either source and"),
    Case("nothing to restore", _whole_pool, _set("all", False), "either source and"),
    Case("a table's owner", _sample("Restore"), _set("owner", "a" * 32), "go with all"),
    Case("two sources", _sample("Restore"), _set("source.tableName", "Music"), "a source has one"),
    Case(
        "a backup at a time",
        _sample("Restore"),
        _set("source.time", "2026-11-20T09:41:00Z"),
        "go with tableName",
    ),
    Case(
        "a long name of a schedule",
        _sample("ScheduledBackup"),
        _set("metadata.name", "s" * 64),
        "a schedule's name",
    ),
    Case("a prefix", _sample("ScheduledExport"), _set("s3Prefix", "exports/table=a.b/")),
    Case("a prefix upwards", _sample("ScheduledExport"), _set("s3Prefix", "a/../b"), "s3Prefix"),
    Case("a URL for a bucket", _sample("ScheduledExport"), _set("s3Bucket", "s3://a"), "s3Bucket"),
    Case("a rich table", lambda: table(table_specs.rich()), lambda made: None),
    Case("a table with indexes", rich_table, lambda made: None),
    Case("a table with storage", own_storage, lambda made: None),
    Case("a long name without storage", table, _set("metadata.name", "t" * 31)),
    Case(
        "a long name with storage",
        own_storage,
        _set("metadata.name", "t" * 31),
        "the name of a Table with storage of its own",
    ),
    Case("a pool", pool, lambda made: None),
    Case("a pool with everything", full_pool, lambda made: None),
    Case("a pool's long name", pool, _set("metadata.name", "p" * 31), "a pool's name has at most"),
    Case(
        "a pool's name with a dot", pool, _set("metadata.name", "a.b"), "a pool's name has at most"
    ),
    Case("bounds of pods", pool, _set("autoScaling", _PODS)),
    Case("no most pods", pool, _set("autoScaling.minPodsPerZone", 1), "maxPodsPerZone: Required"),
    Case(
        "fewest pods over most",
        pool,
        _set("autoScaling", _PODS | {"minPodsPerZone": 4}),
        "minPodsPerZone is at most maxPodsPerZone",
    ),
    Case(
        "pods that leave as soon as they come",
        pool,
        _set("autoScaling", _PODS | {"scaleInAfterSeconds": 120}),
        "scaleInAfterSeconds is at least three times scaleOutAfterSeconds",
    ),
    Case(
        "volumes that are to be full",
        pool,
        _set("autoScaling", _PODS | {"targetDiskPercent": 90}),
        "should be less than or equal to 70",
    ),
    Case(
        "fewest gateways over most",
        pool,
        _set("gateway.autoScaling", {"maxReplicas": 2}),
        "minReplicas is at most maxReplicas, and 3 unless you set it",
    ),
    Case("two zones", pool, _set("zones", ["a", "b"]), "should have at least 3 items"),
    Case("one zone twice", pool, _set("zones", ["a", "b", "b"]), "Duplicate value"),
    Case("no size", pool, _set("volume", {}), "size: Required value"),
    Case("no quantity", pool, _set("volume.size", "much"), "must be a quantity"),
    Case("a tiny volume", pool, _set("volume.size", "1Mi"), "a volume has at least 1Gi"),
    Case("no moves", pool, _set("moves.perPod", 0), "greater than or equal to 1"),
    Case("moves that stand still", pool, _set("moves.bytesPerSecond", "100"), "between 1Mi and"),
    Case("moves of no speed", pool, _set("moves.bytesPerSecond", "fast"), "must be a quantity"),
    Case(
        "a value of anything",
        full_pool,
        lambda made: made["spec"]["tolerations"][0].update(value="x"),
        "with the operator Exists there is no value",
    ),
    Case("certificates of nobody", pool, _set("tls", {"issuedBy": "None"})),
    Case(
        "no issuer for cert-manager",
        pool,
        _set("tls", {"issuedBy": "CertManager"}),
        "an issuer is named with issuedBy CertManager, and only with it",
    ),
    Case(
        "an issuer that nobody asks",
        pool,
        _set("tls", {"issuer": {"name": "inner"}}),
        "an issuer is named with issuedBy CertManager, and only with it",
    ),
    Case(
        "certificates of no days",
        pool,
        _set("tls", {"certificateDays": 0}),
        "should be greater than or equal to 1",
    ),
    Case("a partition", partition, lambda made: None),
    Case("a partition of no table", partition, _drop("tableName"), "tableName: Required value"),
)

# Of an object that is there. `status` is changed by its own subresource.
_OLD_KMS = {"keysSecretName": "keys", "oldKmsSocketName": "kms.sock"}
CHANGES = (
    Case("a vector index more", rich_table, _set("vectorIndexes", [table_specs.vector_index()])),
    Case("a vector index less", vector_table, _drop("vectorIndexes")),
    Case("a tag beside vectors", vector_table, _set("tags", [])),
    Case("another vector index", vector_table, _set("vectorIndexes", [table_specs.vector_index()]),
         "a vector index cannot be changed"),
    Case("a global index more", rich_table, lambda made: global_indexes(made).append(
        index("ByYearOfAll", ("Year", "HASH"))
    )),
    Case("a global index less", rich_table, lambda made: (
        _drop("globalSecondaryIndexes")(made), made["spec"]["attributeDefinitions"].pop()
    )),
    Case("an index less, its attribute left", rich_table, _drop("globalSecondaryIndexes")),
    Case("another billing mode", table, lambda made: made["spec"].update(
        billingMode="PROVISIONED",
        provisionedThroughput={"readCapacityUnits": 1, "writeCapacityUnits": 1},
    )),
    Case("another name", table, _set("tableName", "Other"), "tableName cannot be changed"),
    Case("another pool", table, _set("pool", "other"), "pool cannot be changed"),
    Case("a pool of its own now", table, lambda made: (
        _drop("pool")(made), made["spec"].update(storage=pool_spec())
    ), "storage can only be set at creation"),
    Case("another key", rich_table, _set("keySchema", key(("Artist", "HASH"), ("Year", "RANGE"))),
         "a table's key cannot be changed"),
    Case("another type", table, _set("attributeDefinitions", [
        {"attributeName": "Artist", "attributeType": "B"}
    ]), "attributeType cannot be changed"),
    Case("no local index any more", rich_table, _drop("localSecondaryIndexes"),
         "local secondary indexes can only be set at creation"),
    Case("another local index", rich_table, lambda made: made["spec"].update(
        localSecondaryIndexes=[index("ByYear2", ("Artist", "HASH"), ("Year", "RANGE"))]
    ), "a local secondary index cannot be changed"),
    Case("another key of an index", rich_table, lambda made: global_indexes(made)[0].update(
        keySchema=key(("Year", "HASH"), ("Label", "RANGE"))
    ), "the key of an index cannot be changed"),
    Case("another projection", rich_table, lambda made: global_indexes(made)[0].update(
        projection={"projectionType": "KEYS_ONLY"}
    ), "an index's projection cannot be changed"),
    Case("no stream any more", _streaming, _set("streamSpecification", _stream(None))),
    Case("another stream", _streaming, _set("streamSpecification", _stream("KEYS_ONLY")),
         "streamViewType cannot be changed"),
    Case("no end of items any more", _expiring, _set("timeToLive.enabled", False)),
    Case("another end of items", _expiring, _set("timeToLive.attributeName", "Dies"),
         "attributeName cannot be changed"),
    Case("a Region later", pool, _set("region", {"name": "eu-1", "tlsSecretName": "tls"})),
    Case("another Region", full_pool, _set("region.name", "a-1"), "a Region's name cannot be"),
    Case("no Region any more", full_pool, _drop("region"), "a region cannot be removed"),
    Case("encryption later", pool, _set("encryption", {"keysSecretName": "keys"})),
    Case("encryption by nothing", pool, _set("encryption", {}), "needs keysSecretName or"),
    Case("an old KMS alone", pool, _set("encryption", _OLD_KMS), "needs kmsSocketName"),
    Case("no encryption any more", full_pool, _drop("encryption"), "cannot be removed"),
    Case("no KMS any more", full_pool, _set("encryption", {"keysSecretName": "keys"}), "cannot be"),
    Case("another KMS", full_pool, _set("encryption.kmsSocketName", "b"), "as oldKmsSocketName"),
    Case("a KMS after another", full_pool, _set("encryption", _OLD_KMS | {"kmsSocketName": "b"})),
    Case("other keys", full_pool, _set("encryption.keysSecretName", "b"), "keysSecretName stays"),
    Case("a Region given up", global_table, _first_region(givenUp=True)),
    Case("another global table", global_table, _set("tableName", "Other"), "tableName cannot be"),
    Case("a strong Region moves", strong, _first_region(endpoint="b:1", paused=True)),
    Case("another strong Region", strong, _first_region(name="a-1"), "Strong table cannot be"),
    Case("strong no more", strong, _drop("consistency"), "consistency cannot be changed"),
    Case("another witness", strong, _set("witness.region", EU), "the witness cannot be changed"),
    Case("no witness any more", strong, _drop("witness"), "only be set at creation"),
    Case("one replica remains", strong, _set("keepOnly", EU)),
    Case("the witness remains", strong, _set("keepOnly", AP), "keepOnly names a Region"),
    Case("a stranger remains", strong, _set("keepOnly", "a-1"), "keepOnly names a Region"),
    Case("nobody remains", strong, _first_region(givenUp=True), "remains in keepOnly"),
    Case("a larger cache", cache, _set("nodes", 5)),
    Case("late TLS", cache, _set("tls", {"enabled": True}), "TLS cannot be changed"),
    Case("a cache of another pool", cache, _set("pool", "b"), "pool cannot be changed"),
    Case("a suspended trigger", timed_trigger, _set("suspend", True)),
    Case("another start", trigger, _set("startingPosition", "TrimHorizon"),
         "startingPosition cannot be changed"),
    Case("another time", timed_trigger, _set("startingPositionTimestamp", "2026-11-20T10:00:00Z"),
         "startingPositionTimestamp cannot be changed"),
    Case("one zone more", pool, _set("zones", ["a", "b", "c", "d"])),
    Case("another zone", pool, _set("zones", ["a", "b", "d"])),
    Case("another zone of a table", own_storage, _set("storage.zones", ["a", "b", "d"])),
    Case("longer certificates", pool, _set("tls", {"certificateDays": 365})),
    Case("another maker of certificates", pool, _set("tls", {"issuedBy": "None"}),
         "issuedBy cannot be changed"),
    Case("to an issuer", pool, _set("tls", {"issuedBy": "CertManager", "issuer": {"name": "a"}})),
    Case("from an issuer", full_pool, _set("tls", {"issuedBy": "Operator"})),
    Case("more pods", pool, _set("podsPerZone", 3)),
    Case("fewer pods", full_pool, _set("podsPerZone", 1)),
    Case("another label of zones", pool, _set("zoneKey", "rack"), "zoneKey cannot be changed"),
    Case("no zones any more", pool, _drop("zones"), "zones cannot be removed"),
    Case("a larger volume", pool, _set("volume.size", "11Gi")),
    Case("a smaller volume", pool, _set("volume.size", "9Gi")),
    Case("a smaller volume of a table", own_storage, _set("storage.volume.size", "9Gi")),
    Case("another class", pool, _set("volume.storageClassName", "slow")),
    Case("no class", pool, _set("volume", {"size": "10Gi"})),
    Case("another restore", _sample("Restore"), _set("pool", "b"), "a restore cannot be changed"),
    Case("a late time", _whole_pool, _set("time", "2026-11-20T09:41:00Z"), "cannot be changed"),
    Case("a cancelled whole pool", _whole_pool, _set("cancel", True)),
    Case("a cancelled restore", _sample("Restore"), _set("cancel", True)),
    Case("a cancelled one with overrides", overriding, _set("cancel", True)),
    Case("late overrides", _sample("Restore"), _set("overrides", {}), "only be set at creation"),
    Case("other overrides", overriding, _set("overrides.billingMode", "PROVISIONED"),
         "overrides cannot be changed"),
    Case("another policy of a backup", _sample("Backup"), _set("deletionPolicy", "Delete")),
    Case("another partition", partition, _set("partitionId", 8), "a partition cannot be changed"),
    Case("a later epoch", partition, _set("status.rangeEpoch", 3)),
    Case("an earlier epoch", partition, _set("status.rangeEpoch", 1), "an epoch only grows"),
    Case("a range that ends before it starts", partition, _set(
        "status.range", {"start": "f" * 16, "end": "0" * 16}
    ), "a range starts before it ends"),
)  # fmt: skip
