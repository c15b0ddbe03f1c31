"""The manifests that people keep in Git."""

import base64

from samples.sample_backups import ARCHIVE
from samples.sample_trigger import SERVICE
from simulation.product.client import ADMINISTRATOR
from simulation.product.deployment import REGIONS
from simulation.product.outside import BUCKET
from stator_operator.kubernetes.kinds import new_object
from stator_operator.objects.secrets import ACCESS_KEYS_KEY

HOME, TEAMS = "shop", ("red", "blue")
EU, US, _ = REGIONS
ZONES = ["zone-1", "zone-2", "zone-3"]
HELD = "red.held"  # HOME has had this table since before the team got its prefix.
REPLACE_AFTER_SECONDS = 5  # The CRD demands more, which would only take longer.
STORAGE = {
    "zones": ZONES,
    "volume": {"size": "10Gi", "storageClassName": "local"},
    "resources": {"requests": {"cpu": "500m", "memory": "1Gi"}},
    "gateway": {"replicas": 1},
    "replaceAfterSeconds": REPLACE_AFTER_SECONDS,
}
STREAM = {"streamEnabled": True, "streamViewType": "NEW_AND_OLD_IMAGES"}
LAKE = {"url": f"s3://{BUCKET}/changes?seconds=1"}
KEY = [{"attributeName": "id", "keyType": "HASH"}]
INDEX = {"indexName": "by-id", "keySchema": KEY, "projection": {"projectionType": "ALL"}}
ONCE = {"schedule": "0 3 1 7 *", "immediate": True}  # No simulation lasts until its second run.
OF_A_TABLE = {
    "Backup": {},
    "Trigger": {"service": {"name": "handler"}},
    "ScheduledBackup": ONCE,
    "ScheduledExport": ONCE | {"s3Bucket": BUCKET},
    "Rehearsal": ONCE,
}
READ = {"Effect": "Allow", "Action": "dynamodb:Scan", "Resource": "*"}
ACCESS = {
    "AccessPolicy": {"document": {"Version": "2012-10-17", "Statement": [READ]}},
    "AccessGroup": {"policies": ["reader"]},
    "AccessUser": {"groups": ["reader"]},
    "AccessKey": {"user": "reader", "secretName": "reader"},
    "AccessRole": {"policies": ["reader"], "serviceAccounts": ["reader"]},
}
ENDPOINTS = [{"name": name, "endpoint": f"{REGIONS[name]}:8002"} for name in (EU, US)]


def manifest(kind, namespace, name, /, **spec):
    return new_object(kind, {"namespace": namespace, "name": name}, spec=spec)


def _secret(name, **entries):
    data = {entry: base64.b64encode(value).decode() for entry, value in entries.items()}
    return new_object("Secret", {"namespace": HOME, "name": name}, data=data)


def installation(archive_keys, has_regions):
    key = f"{ADMINISTRATOR.access_key_id} {ADMINISTRATOR.secret_access_key}\n".encode()
    region = {"region": {"name": EU, "tlsSecretName": "region-tls"}} if has_regions else {}
    targets = {"archive": ARCHIVE, "allowedTargets": [f"s3://{BUCKET}"]}
    return [
        *(_secret(f"{pool}-access-keys", **{ACCESS_KEYS_KEY: key}) for pool in ("default", "own")),
        _secret(ARCHIVE["keysSecretName"], keys=archive_keys),
        _secret("region-tls"),
        *(manifest("Service", each, "handler", **SERVICE) for each in (HOME, *TEAMS)),
        manifest("StoragePool", HOME, "default", **STORAGE, **region, **targets),
    ]


def teams():
    return [
        {"namespace": each, "tablePrefix": f"{each}.", "allowedTargets": [f"s3://{BUCKET}"]}
        for each in TEAMS
    ]


def pool_for(namespace):
    return "default" if namespace == HOME else f"{HOME}/default"


def table(namespace, name, table_name, **spec):
    usual = {
        "tableName": table_name,
        "attributeDefinitions": [{"attributeName": "id", "attributeType": "S"}],
        "keySchema": KEY,
        "streamSpecification": STREAM,
        "deletionPolicy": "Retain",
        "deletionProtectionEnabled": False,
        **({} if "storage" in spec else {"pool": pool_for(namespace)}),
    }
    return manifest("Table", namespace, name, **usual | spec)
