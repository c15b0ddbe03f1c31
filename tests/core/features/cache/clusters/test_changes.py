"""One process changes its cluster at once, and a pool leaves the change to the operator."""

from stator_core.features.cache.clusters.changes import change
from support.cache.dax_clusters import POOL, Dax


def changed(dax, *zones, **spec):
    return dax.change(lambda draft: change(draft, dax.site, draft.clusters["shop"], zones, **spec))


def test_new_nodes_take_the_free_names_and_the_others_stay_as_they_are():
    dax = Dax()
    dax.create()
    dax(
        "DecreaseReplicationFactor",
        ClusterName="shop",
        NewReplicationFactor=2,
        NodeIdsToRemove=["shop-b"],
    )
    dax.now += 60

    nodes = changed(dax, "far", nodes=4).nodes

    assert [(it.node_id, it.zone, dax.now - it.created) for it in nodes] == [
        ("shop-a", "us-east-1a", 60),
        ("shop-b", "far", 0),
        ("shop-c", "us-east-1c", 60),
        ("shop-d", "us-east-1a", 0),
    ]


def test_a_second_change_keeps_what_the_operator_has_not_written_yet():
    dax = Dax(POOL)
    dax.create()

    first, second = changed(dax, nodes=4), changed(dax, item_ttl_millis=1)

    assert {"nodes", "item_ttl_millis"} <= set(second.unwritten)
    assert (second.revision, second.nodes, second.is_ready) == (first.revision + 1, [], False)
