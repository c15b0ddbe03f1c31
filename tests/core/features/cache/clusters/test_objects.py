"""Clusters and `Cache` objects in orders that the operator's tests do not meet."""

from dataclasses import replace

from stator_core.features.cache.clusters.objects import Report, follow
from stator_core.features.cache.clusters.records import Spec
from support.cache.dax_clusters import POOL, Dax

SPEC = Spec(3, 2**28, 300_000, 300_000, False)


def told(dax, **reports):
    return dax.change(lambda draft: follow(draft, dax.site, reports, {}))


def report(mark="", uid="uid", **spec):
    return Report(uid, mark, replace(SPEC, **spec), "host", [], True)


def test_a_change_waits_for_its_mark_and_is_not_written_over_a_later_edit():
    dax = Dax(POOL)
    dax.create()
    [first] = told(dax)
    dax("IncreaseReplicationFactor", ClusterName="shop", NewReplicationFactor=5)

    [second] = told(dax, shop=report(first.mark, item_ttl_millis=7))
    assert (second.uid, second.spec, dax.shown()["Status"]) == ("uid", {"nodes": 5}, "modifying")

    assert told(dax, shop=report(second.mark, nodes=2)) == []
    assert told(dax, shop=report(first.mark, nodes=2)) == []  # an old manifest is applied
    assert (dax.shown()["TotalNodes"], dax.shown()["Status"]) == (2, "available")


def test_an_object_that_took_the_name_first_gets_nothing_of_the_request():
    dax = Dax(POOL)
    dax.create(Description="mine")

    assert told(dax, shop=report("another/1", nodes=1)) == []
    assert "Description" not in dax.shown() and dax.shown()["TotalNodes"] == 1


def test_a_deletion_reaches_an_object_that_was_made_meanwhile_and_not_its_successor():
    dax = Dax(POOL)
    dax.create()
    [made] = told(dax)
    dax("DeleteCluster", ClusterName="shop")

    [change] = told(dax, shop=report(made.mark))
    assert (change.uid, change.is_deleting) == ("uid", True)
    assert told(dax, shop=report(made.mark, uid="next")) == []
