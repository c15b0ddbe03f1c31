"""What a supervisor concludes from storage nodes, of which some are silent or have no Region."""

from types import SimpleNamespace

import pytest

from stator_core.errors import ServiceUnavailable
from stator_node.engine.cluster_client.node_report import NodeReport
from stator_node.features.global_tables.replication.applying import CONFLICTS_MAX
from stator_node.features.global_tables.replication.cluster import (
    ClusterReplication,
)
from support.virtual_time import run

ABLE, UNABLE = NodeReport(replication=True), NodeReport()


def cluster_of(*reports, answers=()):
    async def ask(node_id, *_):
        return answers[node_id]

    nodes = [SimpleNamespace(node_id=number, report=each) for number, each in enumerate(reports)]
    view = SimpleNamespace(
        nodes=nodes,
        fresh=lambda: nodes,
        ask=ask,
        links=None,
    )
    return ClusterReplication(SimpleNamespace(view=view))


def test_a_node_without_a_region_holds_new_replicas_back():
    cluster_of(ABLE, ABLE).check_able()
    with pytest.raises(ServiceUnavailable, match="no Region yet"):
        cluster_of(ABLE, UNABLE).check_able()


def test_the_newest_conflicts_of_the_nodes_that_answer_are_listed():
    conflicts = [[time, {}, 0, 0, "east"] for time in range(CONFLICTS_MAX + 1)]
    answers = conflicts[::2], None, conflicts[1::2]  # The fourth node must not be asked.
    cluster = cluster_of(ABLE, ABLE, ABLE, UNABLE, answers=answers)

    found = run(cluster.conflicts(SimpleNamespace(identifier=1)))

    assert [each.time for each in found] == [*range(CONFLICTS_MAX, 0, -1)]
