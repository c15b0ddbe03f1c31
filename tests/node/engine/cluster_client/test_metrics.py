"""Nodes' metrics arrive whole and with their zone, also while another node gives none."""

from functools import partial

from stator_core.exposition import Buckets, Family, by
from stator_node.engine.cluster_client import metrics
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.pending import Tasks
from support.small_cluster import SmallCluster
from support.virtual_hosts import run


def families():
    yield Family("puts_total", "counter", "puts", iter(by("table", {"Music": 3})))
    yield Family("sync_seconds", "histogram", "syncs", [({}, Buckets((0.5,), (1, 2), 4.5))])


def test_only_those_of_the_node_that_answers_are_shown():
    async def story():
        async with SmallCluster(2) as cluster:
            handlers = {OperationCode.FIGURES: partial(metrics.answer, Tasks(), families)}
            cluster.pods[1].node.requests.register(handlers)
            await cluster.until(lambda: len(cluster.view.fresh()) == 2)
            await cluster.pods[0].kill()
            return await metrics.fetch(cluster.view)

    puts, syncs = run(story())

    assert puts == Family("puts_total", "counter", "puts", [({"table": "Music", "zone": "z1"}, 3)])
    assert syncs.samples == [({"zone": "z1"}, Buckets([0.5], [1, 2], 4.5))]
