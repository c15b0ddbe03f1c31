"""Cuts the table of three zones into even partitions, as an operator would, and spreads leaders.

The supervisor leaves a partition alone for a minute after a split and merges none for an hour.
After that minute it splits what is hot, so a benchmark ends with `check_count`.
"""

from __future__ import annotations

import bisect
import contextlib
import time
from collections import defaultdict
from collections.abc import Callable, Iterable
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from cluster_events import Zones, are_whole
from harness.workloads import key_of
from stator_core.model.keys.key_format import HASH_SPACE, Layout, hash_of
from stator_core.model.tables.table import KeyAttribute
from stator_node.cli import cluster as cluster_command
from stator_node.cli.settings import ClusterSettings
from stator_node.cli.supervisor_link import NotDone

AT_ONCE = 32
ROUNDS_MAX = 30
SPREAD_AT = 32  # partitions
SPREAD_SECONDS_MAX = 240.0
REST_SECONDS_EACH = 0.001  # between two looks: a status costs the supervisor by the partition
LAYOUT = Layout(0, (KeyAttribute("id", "S"),), ())


def cut_evenly(zones: Zones, count: int, before_round: Callable[[], None] = lambda: None) -> None:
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
        before_round()
        _ask_all(splits)


def split_evenly(zones: Zones, count: int) -> None:
    """Cut the table of three nodes, and spread its leaders.

    Halves keep their leader, so leaders are spread while there are few, and again at the end.
    """

    def spread_few() -> None:
        if len(partitions := zones.partitions()) == SPREAD_AT:
            _ask_all(_transfers(zones, partitions))

    cut_evenly(zones, count, spread_few)

    def is_spread() -> bool:
        partitions = zones.partitions()
        if len(partitions) == count and are_whole(partitions):
            if not (transfers := _transfers(zones, partitions)):
                return True
            _ask_all(transfers)
        time.sleep(count * REST_SECONDS_EACH)
        return False

    zones.wait(f"{count} partitions with evenly spread leaders", is_spread, SPREAD_SECONDS_MAX)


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


def _transfers(zones: Zones, partitions: list[dict[str, Any]]) -> list[ClusterSettings]:
    """Those after which no node leads two partitions more than another."""
    led = defaultdict(list)
    for partition in partitions:
        led[partition["leader"]].append(str(partition["partition_id"]))
    nodes = [replica["node_id"] for replica in partitions[0]["replicas"]]
    transfers: list[ClusterSettings] = []
    while True:
        fewest, *_, most = sorted(nodes, key=lambda node: len(led[node]))
        if len(led[most]) - len(led[fewest]) < 2:
            return transfers
        led[fewest].append(moved := led[most].pop())
        transfers.append(ClusterSettings(zones.data, "transfer", "json", fewest, moved))


def _ask_all(commands: Iterable[ClusterSettings]) -> None:
    def ask(command: ClusterSettings) -> None:
        with contextlib.suppress(NotDone):  # The next round sees it undone.
            cluster_command.ask(command)

    with ThreadPoolExecutor(AT_ONCE) as pool:
        list(pool.map(ask, commands))
