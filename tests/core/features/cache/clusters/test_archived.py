"""What the restore of a pool brings back of `aws dax`."""

import orjson

from stator_core.features.cache.clusters import archived
from stator_core.features.cache.clusters.objects import Report, follow
from stator_core.features.cache.clusters.records import Node, Spec
from support.cache.dax_clusters import ARN, POOL, Dax

SPEC = Spec(3, 2**28, 300_000, 300_000, False)
TAGS = [{"Key": "team", "Value": "a"}]


def lost_pool():
    """What it has offered."""
    old = Dax(POOL)
    old("CreateSubnetGroup", SubnetGroupName="near", SubnetIds=["subnet-1"])
    old.create(SubnetGroupName="near", Tags=TAGS)
    old.create(ClusterName="web")
    before = old.change(archived.offered)
    change, _ = old.change(lambda draft: follow(draft, POOL, {}, {}))
    reports = {
        "shop": Report("one", change.mark, SPEC, "host", [Node("pod", 1.0, "a")], True),
        "declared": Report("two", "", SPEC, "host", [], True),
    }
    old.change(lambda draft: follow(draft, POOL, reports, {}))
    assert old.change(archived.offered) == before
    return orjson.loads(orjson.dumps(before))


def restore(dax, offered):
    return dax.change(lambda draft: archived.restore(draft, dax.site, offered))


def test_a_new_pool_gets_objects_for_the_clusters_that_clients_made():
    offered, new = lost_pool(), Dax(POOL)
    assert archived.counts(offered) == {"cache clusters": 2, "subnet groups": 1}

    assert restore(new, offered) == []
    once = new.stored
    assert (restore(new, offered), new.stored) == ([], once)

    changes = new.change(lambda draft: follow(draft, POOL, {}, {}))
    assert [(it.name, it.uid, it.spec["nodes"]) for it in changes] == [
        ("shop", "", 3),
        ("web", "", 3),
    ]
    assert (new("ListTags", ResourceName=ARN)["Tags"], new.shown()["SubnetGroup"]) == (TAGS, "near")


def test_one_process_takes_one_cluster_and_a_later_version_is_passed_over():
    offered, new = lost_pool(), Dax()
    assert {it["version"] for it in offered.values()} == {1}

    left = restore(new, offered | {"subnets/later": {"version": 2}})

    assert [it.partition(":")[0] for it in left] == ["subnets/later", "cluster/web"]
    assert (new.shown()["Status"], new.shown()["ActiveNodes"]) == ("available", 3)
