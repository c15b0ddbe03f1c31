"""Parameter groups, subnet groups and events."""

import pytest

from stator_core.features.cache.clusters.records import EVENT_SECONDS_MAX, EVENTS_MAX
from support.cache.dax_clusters import Dax, ttl

FAST, NEAR = {"ParameterGroupName": "fast"}, {"SubnetGroupName": "near"}
INVALID = "InvalidParameterValueException"


@pytest.fixture
def dax():
    made = Dax()
    made("CreateParameterGroup", **FAST)
    made("CreateSubnetGroup", **NEAR, SubnetIds=["subnet-1"])
    made.create(**FAST, **NEAR)
    return made


def test_a_groups_values_reach_its_clusters(dax):
    dax("UpdateParameterGroup", **FAST, ParameterNameValues=ttl("query", 0))

    shown = dax("DescribeParameters", **FAST)["Parameters"]
    assert [(it["ParameterValue"], it["Source"]) for it in shown] == [
        ("0", "user"),
        ("300000", "system"),
    ]
    assert dax.stored["cluster/shop"]["spec"]["query_ttl_millis"] == 0
    dax("UpdateCluster", ClusterName="shop", ParameterGroupName="default.dax1.0")
    assert dax.stored["cluster/shop"]["spec"]["query_ttl_millis"] == 300_000


@pytest.mark.parametrize(
    "operation, asked, error",
    [
        ("CreateParameterGroup", FAST, "ParameterGroupAlreadyExistsFault"),
        ("CreateParameterGroup", {"ParameterGroupName": "a/b"}, INVALID),
        ("DeleteParameterGroup", FAST, "InvalidParameterGroupStateFault"),
        ("DeleteParameterGroup", {"ParameterGroupName": "default.dax1.0"}, INVALID),
        ("DescribeParameters", {"ParameterGroupName": "none"}, "ParameterGroupNotFoundFault"),
        ("UpdateParameterGroup", FAST | {"ParameterNameValues": ttl("query", -1)}, INVALID),
        ("UpdateParameterGroup", FAST | {"ParameterNameValues": ttl("other", 1)}, INVALID),
        ("CreateSubnetGroup", NEAR | {"SubnetIds": ["a"]}, "SubnetGroupAlreadyExistsFault"),
        ("UpdateSubnetGroup", NEAR | {"SubnetIds": []}, "InvalidSubnet"),
        ("DeleteSubnetGroup", NEAR, "SubnetGroupInUseFault"),
        ("DescribeSubnetGroups", {"SubnetGroupNames": ["none"]}, "SubnetGroupNotFoundFault"),
        ("DescribeEvents", {"Duration": 0}, INVALID),
        ("DescribeEvents", {"Duration": 1, "EndTime": 1}, "InvalidParameterCombinationException"),
    ],
)
def test_refusals(dax, operation, asked, error):
    assert dax.refusal(operation, **asked) == error


def test_groups_go_after_their_cluster_and_the_defaults_stay(dax):
    dax("DeleteCluster", ClusterName="shop")
    dax("DeleteParameterGroup", **FAST)
    dax("DeleteSubnetGroup", **NEAR)

    [parameters] = dax("DescribeParameterGroups")["ParameterGroups"]
    [subnets] = dax("DescribeSubnetGroups")["SubnetGroups"]
    assert parameters["ParameterGroupName"] == "default.dax1.0"
    assert subnets["SubnetGroupName"] == "default"
    assert dax.events(SourceType="CLUSTER") == ["Cluster created", "Cluster deleted"]


def test_events_are_bounded_in_number_and_age(dax):
    old = {"SourceName": "shop", "SourceType": "CLUSTER", "Message": "", "Date": dax.now}
    dax.stored |= {f"event/{number:012}": old for number in range(1, EVENTS_MAX + 1)}

    def kept():
        dax("UpdateCluster", ClusterName="shop")
        return sum(key.startswith("event/") for key in dax.stored)

    assert kept() == EVENTS_MAX
    dax.now += EVENT_SECONDS_MAX + 1
    assert kept() == 1
