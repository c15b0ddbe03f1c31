"""`aws dax` without a server: the core's operations on records that go through JSON."""

from __future__ import annotations

import orjson
import pytest

from stator_core.features.cache.clusters import cluster_operations, group_operations, members
from stator_core.features.cache.clusters.records import Draft
from stator_core.features.cache.clusters.site import Port, Site
from stator_core.services import ServiceError

ROLE = "arn:aws:iam::111122223333:role/dax"
ARN = "arn:aws:dax:us-east-1:111122223333:cache/shop"
NEW = {
    "ClusterName": "shop",
    "NodeType": "dax.r5.large",
    "ReplicationFactor": 3,
    "IamRoleArn": ROLE,
}
LOCAL = Site("us-east-1", "111122223333", Port("127.0.0.1", 8200, False))
POOL = Site("us-east-1", "111122223333", has_operator=True)
OPERATIONS = cluster_operations.OPERATIONS | group_operations.OPERATIONS


def ttl(name, millis):
    return [{"ParameterName": f"{name}-ttl-millis", "ParameterValue": f"{millis}"}]


class Dax:
    def __init__(self, site=LOCAL):
        self.site, self.stored, self.now = site, {}, 1_800_000_000.0

    def change(self, work):
        """`work` gets a draft, which is stored unless it raises."""
        draft = Draft(self.stored, self.now)
        result = work(draft)
        changed = self.stored | orjson.loads(orjson.dumps(draft.changes()))
        self.stored = {key: it for key, it in changed.items() if it is not None}
        return result

    def __call__(self, operation, **body):
        asked = members.checked(operation, body)
        return self.change(lambda draft: OPERATIONS[operation](draft, self.site, asked))

    def refusal(self, operation, **body):
        with pytest.raises(ServiceError) as raised:
            self(operation, **body)
        return raised.value.shape

    def create(self, **more):
        return self("CreateCluster", **NEW | more)["Cluster"]

    def shown(self, name="shop"):
        return self("DescribeClusters", ClusterNames=[name])["Clusters"][0]

    def events(self, **asked):
        return [it["Message"] for it in self("DescribeEvents", **asked)["Events"]]
