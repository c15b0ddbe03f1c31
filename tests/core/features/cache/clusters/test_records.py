"""The stored form of what `aws dax` keeps. A change needs a new version."""

from stator_core.features.cache.clusters.records import Draft
from support.cache.dax_clusters import ARN, ROLE, Dax, ttl

NOW = 1_800_000_000.0
EVENT = {"SourceName": "shop", "SourceType": "CLUSTER", "Message": "Cluster created", "Date": NOW}
NODE = {"node_id": "shop-a", "created": NOW, "zone": "us-east-1a", "host": "", "is_ready": True}
CLUSTER = {
    "name": "shop",
    "arn": ARN,
    "cluster_id": "1800000000.000000",
    "spec": {
        "nodes": 1,
        "memory_bytes": 268_435_456,
        "item_ttl_millis": 300_000,
        "query_ttl_millis": 300_000,
        "is_tls": False,
    },
    "parameter_group": "default.dax1.0",
    "subnet_group": "default",
    "settings": {"NodeType": "dax.r5.large", "IamRoleArn": ROLE, "SSEEnabled": False},
    "tags": {},
    "revision": 0,
    "written": 0,
    "unwritten": [],
    "removing": [],
    "rebooting": [],
    "is_deleting": False,
    "is_declared": False,
    "uid": "",
    "host": "",
    "nodes": [NODE],
    "is_ready": True,
    "was_ready": True,
    "problem": "",
}


def test_the_records_are_as_in_version_1():
    dax, fast = Dax(), {"ParameterGroupName": "fast"}
    dax.create(ReplicationFactor=1)
    dax("CreateParameterGroup", **fast)
    dax("UpdateParameterGroup", **fast, ParameterNameValues=ttl("query", 5))
    dax("CreateSubnetGroup", SubnetGroupName="near", SubnetIds=["subnet-1"])

    assert {
        "cluster/shop": CLUSTER,
        "parameters/fast": {"name": "fast", "description": "", "values": {"query-ttl-millis": 5}},
        "subnets/near": {"name": "near", "description": "", "subnets": ["subnet-1"]},
        "event/000000000001": EVENT,
    }.items() <= dax.stored.items()
    assert Draft(dax.stored, NOW).changes() == {}
