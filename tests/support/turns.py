"""`--turn N` runs one share of the tests marked `thorough`, and all tests that are not.

CI passes the number of commits, so any `TURNS` commits in a row run every thorough test. The
thorough tests of a file get consecutive turns, which keeps its variants apart. A test's turn
depends on its own file alone, so it is the same whichever folders a run collects.

Tests that take a minute or more are listed in `DEAR`, and are spread over the turns by their cost.
"""

import collections
import zlib

import pytest

TURNS = 12
# A file, words in the names of its thorough tests, and about how many seconds those take together
# on two busy cores. The tests of one line have one turn, so they may share a server.
DEAR = (
    ("clients/test_dax_clients.py", "[java]", 60),
    ("cluster/features/test_changes_in_a_bucket.py", "", 60),
    ("cluster/lost_parts/test_failover.py", "", 70),
    ("cluster/features/test_kinesis_client.py", "", 80),
    ("cluster/features/test_migration.py", "", 110),
    ("cluster/features/test_search_index.py", "", 240),
    ("examples/test_opentofu.py", "", 90),
    ("kubernetes/test_backups_in_a_cluster.py", "", 200),
    ("kubernetes/test_cert_manager.py", "", 150),
    ("kubernetes/test_chart_in_a_cluster.py", "certificates_and_their_authority", 150),
    ("kubernetes/test_failures_in_a_cluster.py", "a_volume_of_another_cluster", 120),
    ("kubernetes/test_failures_in_a_cluster.py", "machines_that_are_drained", 180),
    ("kubernetes/test_pool_lifecycle_in_a_cluster.py", "a_machine_is_lost", 150),
    ("kubernetes/test_pool_lifecycle_in_a_cluster.py", "a_pool_grows", 180),
    ("kubernetes/test_pool_lifecycle_in_a_cluster.py", "a_volume_that_is_deleted", 150),
    ("kubernetes/test_regions_in_clusters.py", "", 250),
    ("kubernetes/test_tables_in_a_cluster.py", "", 150),
    ("kubernetes/test_upgrade_in_a_cluster.py", "5cc1aab", 250),
    ("kubernetes/test_upgrade_in_a_cluster.py", "e30f333", 250),
    ("released/test_installing.py", "git+", 200),
    ("released/test_installing.py", "pip wheel", 200),
    ("released/test_moving_record.py", "5cc1aab", 180),
    ("released/test_moving_record.py", "e30f333", 120),
    ("released/test_side_by_side.py", "5cc1aab", 160),
    ("released/test_side_by_side.py", "a8fa3c1b", 160),
    ("released/test_side_by_side.py", "e30f333", 160),
    ("simulation/migration/test_migration.py", "two_thousand_shards", 200),
)


def turns_by_cost(dear):
    """The turn of each line: the dearest comes first, and each goes where the least is so far."""
    seconds, turns = [0] * TURNS, {}
    for file, words, cost in sorted(dear, key=lambda each: -each[2]):
        turns[f"tests/{file}", words] = turn = seconds.index(min(seconds))
        seconds[turn] += cost
    return turns


def turns_of(node_ids):
    """The turn of each of these thorough tests, which are given in their files' order."""
    counted, turns, dear = collections.Counter(), {}, turns_by_cost(DEAR)
    for node_id in node_ids:
        file, _, name = node_id.partition("::")
        if listed := [turn for (of, words), turn in dear.items() if of == file and words in name]:
            turns[node_id] = listed[0]
        else:
            turns[node_id] = (zlib.crc32(file.encode()) + counted[file]) % TURNS
            counted[file] += 1
    return turns


def pytest_addoption(parser):
    parser.addoption("--turn", help=f"which of {TURNS} shares of the thorough tests runs, or none")


@pytest.hookimpl(wrapper=True)  # so that it sees all tests, before -m and -k deselect some
def pytest_collection_modifyitems(config, items):
    if (turn := config.getoption("--turn")) is not None:
        turns = turns_of(each.nodeid for each in items if each.get_closest_marker("thorough"))
        running = None if turn == "none" else int(turn) % TURNS
        waiting = {node_id for node_id, its in turns.items() if its != running}
        config.hook.pytest_deselected(items=[each for each in items if each.nodeid in waiting])
        items[:] = [each for each in items if each.nodeid not in waiting]
    return (yield)
