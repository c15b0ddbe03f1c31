"""What a supervisor concludes from storage nodes of mixed releases, of which some are silent."""

from types import SimpleNamespace

import pytest

from stator_core.errors import ServiceUnavailable
from stator_node.features.global_tables.replication.applying import CONFLICTS_MAX
from stator_node.features.global_tables.replication.cluster import (
    COPIES,
    REGION_LOGS,
    REPLICATION,
    ClusterReplication,
)
from support.virtual_time import run

NEWEST = {REPLICATION, REGION_LOGS, COPIES}


def cluster_of(*reports, answers=()):
    async def ask(node_id, *_):
        return answers[node_id]

    nodes = [SimpleNamespace(node_id=number, report=each) for number, each in enumerate(reports)]
    view = SimpleNamespace(
        nodes=nodes,
        fresh=lambda: nodes,
        all_know=lambda ability: all(ability in each for each in reports),
        all_tables=dict,
        check_informed=lambda: None,
        ask=ask,
        links=None,
    )
    return ClusterReplication(SimpleNamespace(view=view))


def test_one_older_node_holds_back_only_what_it_lacks():
    mixed = cluster_of(NEWEST, {REPLICATION})

    mixed.check_able()
    assert (mixed.copying_nodes(), cluster_of(NEWEST, NEWEST).copying_nodes()) == (0, 2)
    for refusing in (mixed.region_logs, cluster_of(NEWEST, set())):
        with pytest.raises(ServiceUnavailable, match="older version"):
            refusing.check_able()


def test_the_newest_conflicts_of_the_nodes_that_answer_are_listed():
    conflicts = [[time, {}, 0, 0, "east"] for time in range(CONFLICTS_MAX + 1)]
    answers = conflicts[::2], None, conflicts[1::2]  # The fourth node must not be asked.
    cluster = cluster_of(NEWEST, NEWEST, NEWEST, set(), answers=answers)

    found = run(cluster.conflicts(SimpleNamespace(identifier=1)))

    assert [each.time for each in found] == [*range(CONFLICTS_MAX, 0, -1)]
