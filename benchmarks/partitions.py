"""Cuts the table of three zones into even partitions, as an operator would, and spreads leaders.

The supervisor leaves a partition alone for a minute after a split and merges none for an hour.
After that minute it splits what is hot, so a benchmark ends with `check_count`.
"""

from __future__ import annotations

import bisect
import contextlib
from collections import defaultdict
from collections.abc import Iterable
from concurrent.futures import ThreadPoolExecutor

from cluster_events import Zones
from stator_core.model.keys.key_format import HASH_SPACE, Layout, hash_of
from stator_core.model.tables.table import KeyAttribute
from stator_node.cli import cluster as cluster_command
from stator_node.cli.settings import ClusterSettings
from workloads import key_of

AT_ONCE = 32
ROUNDS_MAX = 30
LAYOUT = Layout(0, (KeyAttribute("id", "S"),), ())


def split_evenly(zones: Zones, count: int) -> None:
    """In each round, every partition that has to be cut is cut in the middle."""
    cuts = _cuts(count)
    for _ in range(ROUNDS_MAX):
        splits = []
        for partition in zones.partitions():
            start, end = (int(each, 16) for each in partition["range"])
            if inside := cuts[bisect.bisect_right(cuts, start) : bisect.bisect_left(cuts, end)]:
                subject, at = str(partition["partition_id"]), f"{inside[len(inside) // 2]:x}"
                splits.append(ClusterSettings(zones.data, "split", "json", None, subject, at))
        if not splits:
            break
        _ask_all(splits)
    zones.wait(f"{count} partitions", lambda: len(zones.partitions()) == count and zones.is_whole())
    zones.wait("evenly spread leaders", lambda: _spread_leaders(zones))


def check_count(zones: Zones, count: int) -> None:
    if (found := len(zones.partitions())) != count:
        raise SystemExit(f"the supervisor has made {found} partitions of {count} during the run")


def by_partition(items: int, count: int) -> list[list[int]]:
    """The numbers of the items in each of so many even partitions."""
    cuts, groups = _cuts(count), [list[int]() for _ in range(count)]
    for number in range(items):
        place = hash_of(LAYOUT.key({"id": key_of(number)}))
        groups[bisect.bisect_right(cuts, place)].append(number)
    return groups


def _cuts(count: int) -> list[int]:
    return [HASH_SPACE * number // count for number in range(1, count)]


def _spread_leaders(zones: Zones) -> bool:
    """Whether no node leads two partitions more than another; else asks for the transfers."""
    if not zones.is_whole():
        return False
    partitions, led = zones.partitions(), defaultdict(list)
    for partition in partitions:
        led[partition["leader"]].append(str(partition["partition_id"]))
    nodes = [replica["node_id"] for replica in partitions[0]["replicas"]]
    transfers = []
    while True:
        fewest, *_, most = sorted(nodes, key=lambda node: len(led[node]))
        if len(led[most]) - len(led[fewest]) < 2:
            break
        led[fewest].append(moved := led[most].pop())
        transfers.append(ClusterSettings(zones.data, "transfer", "json", fewest, moved))
    _ask_all(transfers)
    return not transfers


def _ask_all(commands: Iterable[ClusterSettings]) -> None:
    def ask(command: ClusterSettings) -> None:
        with contextlib.suppress(cluster_command.NotDone):  # The next round sees it undone.
            cluster_command.ask(command)

    with ThreadPoolExecutor(AT_ONCE) as pool:
        list(pool.map(ask, commands))
