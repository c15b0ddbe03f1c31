"""`aws dax` at real servers: what it does to the cache, policies, the audit, and a restart."""

import contextlib

import pytest
from amazondax import AmazonDaxClient
from botocore.exceptions import ClientError

from support import blackbox
from support.access import audits
from support.access.access_policies import allow, deny
from support.cache.dax_clusters import ARN, NEW, ttl
from support.global_tables.two_regions import HERE, endpoint, is_denied
from support.service_clients import client_of

pytestmark = pytest.mark.long

FAST = {"ParameterGroupName": "fast"}
TAGS = [{"Key": "team", "Value": "a"}]


def test_a_cluster_is_the_servers_own_cache_also_after_a_kill(start_stator, tmp_path):
    flags = "--dax-port=0", "--cache-staleness=dax"
    server = start_stator(*flags, data=tmp_path / "data")
    dax, table = client_of("dax", server.url), {"TableName": "Music"}
    audits.create(blackbox.boto3_client(server.url), "Music")
    dax.create_parameter_group(**FAST)
    dax.create_cluster(**NEW, **FAST, Tags=TAGS)

    @contextlib.contextmanager
    def scans():
        """Each call writes an item past the cache, and tells whether a cached Scan has it."""
        [shown] = client_of("dax", server.url).describe_clusters()["Clusters"]
        plain = blackbox.boto3_client(server.url)
        keys = {"aws_access_key_id": "key", "aws_secret_access_key": "secret"}
        url = shown["ClusterDiscoveryEndpoint"]["URL"]
        with AmazonDaxClient(endpoint_url=url, region_name="us-east-1", **keys) as cached:

            def is_seen(key):
                plain.put_item(**table, Item={"pk": {"S": key}})
                return {"pk": {"S": key}} in cached.scan(**table)["Items"]

            yield is_seen

    with scans() as is_seen:
        assert (is_seen("a"), is_seen("b")) == (True, False)
        dax.reboot_node(ClusterName="shop", NodeId="shop-a")
        assert (is_seen("c"), is_seen("d")) == (True, False)
        dax.update_parameter_group(**FAST, ParameterNameValues=ttl("query", 0))
        assert (is_seen("e"), is_seen("f")) == (True, True)

    server.kill()
    server = start_stator(*flags, data=tmp_path / "data")
    assert client_of("dax", server.url).list_tags(ResourceName=ARN)["Tags"] == TAGS
    with scans() as is_seen:
        assert (is_seen("g"), is_seen("h")) == (True, True)


def test_without_a_port_it_says_which_flag_opens_one(start_stator, tmp_path):
    dax = client_of("dax", start_stator(data=tmp_path / "data").url)

    with pytest.raises(dax.exceptions.InsufficientClusterCapacityFault, match="--dax-port 8111"):
        dax.create_cluster(**NEW)
    with pytest.raises(dax.exceptions.ClusterNotFoundFault):
        dax.describe_clusters(ClusterNames=["shop"])
    with pytest.raises(ClientError, match="SerializationException"):
        dax.create_cluster(**NEW | {"ReplicationFactor": "3"})


def test_policies_judge_a_cluster_by_its_arn_and_tags_and_the_audit_has_it(tmp_path):
    log = tmp_path / "audit.log"
    with endpoint(tmp_path, "--dax-port=0", f"--audit={log}") as server:
        ann, shop = server.ann[HERE], {"ClusterName": "SHOP"}
        server.grant_only(allow("dax:CreateCluster", ARN.replace("shop", "other")))
        assert "AccessDenied" in ann("dax:CreateCluster", **NEW)["Error"]
        server.grant_only(allow("dax:*", ARN))
        assert ann.surely("dax:CreateCluster", **NEW, Tags=TAGS)["Cluster"]["ClusterArn"] == ARN
        assert "AccessDenied" in ann("dax:CreateParameterGroup", **FAST)["Error"]
        server.grant(deny(Condition={"StringEquals": {"aws:ResourceTag/team": "a"}}))
        assert is_denied(ann("dax:DeleteCluster", **shop))
        server.admin[HERE].surely("dax:UntagResource", ResourceName=ARN, TagKeys=["team"])
        ann.surely("dax:DeleteCluster", **shop)

        def deletions():
            found = audits.records_in(log.read_text(), eventName="DeleteCluster")
            return found if any(it.get("responseElements") for it in found) else None

        found = blackbox.wait_for(deletions, "the audit")

    assert {it["eventSource"] for it in found} == {"dax.amazonaws.com"}
    assert all(it["requestParameters"] == {"clusterName": "SHOP"} for it in found)
    assert any("AccessDenied" in it.get("errorCode", "") for it in found)
    assert found[-1]["responseElements"]["cluster"]["status"] == "deleting"
