"""Tells the operator whether every partition is fully replicated, before it takes a pod away.

In: the lines of `status.py` about nodes and partitions, and the tables on record. Out: JSON
for `requests.py`. Invariant: what is not known counts as lacking, so that a supervisor
that has just started lets nobody take a pod down.
"""

from __future__ import annotations

from bisect import bisect_right
from collections import Counter
from collections.abc import Callable, Iterable, Sequence
from typing import Any

from stator_core.engine.placement.types import COPIES, Configuration, NodeState
from stator_core.engine.placement.view import majority
from stator_core.engine.system_partition.records import SYSTEM_NAME
from stator_core.model.keys.key_format import HASH_SPACE
from stator_core.model.tables.status import DELETED_MARK
from stator_core.problems import Cause, PartProblem

StatusRow = dict[str, Any]
Place = tuple[int, int]  # a hash, and the number of a cut among its keys or 0

LAG_ENTRIES_MAX = Configuration().caught_up_entries
SERVING_STATES = frozenset({"ALIVE", "DRAINING"})


def is_lacking(partition: StatusRow, states: dict[str, str]) -> bool:
    """Return whether a partition lacks a leader or three voters, or one does not serve and keep up.

    `states` has the name of each node's `NodeState`.
    """
    if partition["leader"] is None:
        return True
    voters = [each for each in partition["replicas"] if each["role"] == "VOTER"]
    return len(voters) < COPIES or not all(_is_good(each, states) for each in voters)


def _is_good(replica: StatusRow, states: dict[str, str]) -> bool:
    """Return whether a voter serves and keeps up."""
    serves = states.get(replica["node_id"]) in SERVING_STATES
    return serves and replica["lag"] is not None and replica["lag"] <= LAG_ENTRIES_MAX


def is_needed(node_id: str, partition: StatusRow, states: dict[str, str]) -> bool:
    """Return whether a partition would have no majority of good copies without this node."""
    voters = [each for each in partition["replicas"] if each["role"] == "VOTER"]
    others = [each for each in voters if each["node_id"] != node_id and _is_good(each, states)]
    return len(others) < majority(len(voters))


def _needed_without_key(partition: StatusRow, states: dict[str, str]) -> list[str]:
    """Return the nodes that a partition without its key or a leader cannot do without.

    No leader tells the lag of such a partition, so each voter whose node serves counts as a copy.
    """
    voters = {each["node_id"] for each in partition["replicas"] if each["role"] == "VOTER"}
    serving = {each for each in voters if states.get(each) in SERVING_STATES}
    return [each for each in voters if len(serving - {each}) < majority(len(voters))]


def pool_facts(
    cluster_id: str,
    nodes: list[StatusRow],
    partitions: list[StatusRow],
    tables: Iterable[str],
    reasons: list[str],
    problems: Sequence[PartProblem] = (),
    unseen_kept: Sequence[list[StatusRow]] = (),
) -> StatusRow:
    """Return what GET /v1/pool says of the nodes and partitions.

    `nodes` are those that are known. Partitions may name others, which are added as REMOVED. Each
    node gets `named`, the number of partitions of which it is a member, and `needed`, the number of
    those that would have no majority of good copies without it. `moving` counts the partitions that
    are being copied.

    `tables` has the names of all tables and global indexes that should be whole. Hashes of one that
    no partition is seen to hold count as a partition without a leader. The system partition is not
    in the total, and counts only where no other does: it too must be whole before a pod goes.

    A node whose disk hangs has no good copy. One with a damaged file may have, but no other volume
    is taken away in reliance on that. `unseen_kept` has the partitions of each kept table or index
    that lacks its key or a leader.
    """

    def having(cause: Cause) -> dict[str, str]:
        return {each.node_id: each.cause for each in problems if each.cause == cause.value}

    partitions = _without_merged(partitions)
    known = {node["node_id"]: node["state"] for node in nodes}
    states = known | having(Cause.DISK_HANGING)
    trusted = states | having(Cause.FILE_DAMAGED)
    members = [(each["node_id"], line) for line in partitions for each in line["replicas"]]
    named = Counter(node_id for node_id, _ in members)
    needed = Counter(node_id for node_id, line in members if is_needed(node_id, line, trusted))
    unmet = [_unmet(node_id) for node_id in sorted(named.keys() - known.keys())]
    # A deleted table without a leader holds up no restart. Its nodes stay `needed`.
    counted = [it for it in partitions if it["leader"] or not it["table"].endswith(DELETED_MARK)]
    of_tables = [line for line in counted if line["table"] != SYSTEM_NAME]
    # Deleted tables neither keep a pool from being deleted, nor its volumes from shrinking.
    living = [line for line in partitions if not line["table"].endswith(DELETED_MARK)]
    unseen = len(_uncovered(partitions, tables))
    unreported, listed = unseen, {line["partition_id"] for line in partitions if unseen_kept}
    for lines in map(_without_merged, unseen_kept):
        unreported += not _is_covered(lines)
        for line in lines:
            if line["partition_id"] not in listed:
                named.update(each["node_id"] for each in line["replicas"])
                needed.update(_needed_without_key(line, trusted))
    # A new supervisor cannot tell which of the silent nodes hold a partition that nobody reports.
    needed.update({it: unreported for it, state in known.items() if state not in SERVING_STATES})

    def count(is_so: Callable[[StatusRow], bool]) -> int:
        return sum(map(is_so, of_tables)) + unseen or int(any(map(is_so, counted)))

    return {
        "cluster_id": cluster_id,
        "nodes": [
            each | {"named": named[each["node_id"]], "needed": needed[each["node_id"]]}
            for each in (*nodes, *unmet)
        ],
        "moving": sum(any(e["role"] == "LEARNER" for e in line["replicas"]) for line in partitions),
        "partitions": {
            "total": sum(line["table"] != SYSTEM_NAME for line in living) + unseen,
            "leaderless": count(lambda line: line["leader"] is None),
            "lacking": count(lambda line: is_lacking(line, states)),
        },
        "largest_partition_bytes": max((line["size_bytes"] for line in living), default=0),
        "reasons": reasons,
        "problems": [each.to_json() for each in problems],
    }


def _without_merged(partitions: list[StatusRow]) -> list[StatusRow]:
    """Leave out partitions that only a lost node's last report lists, as they were merged since.

    They never get a leader, so they would hold up that node's replacement for ever.
    """

    def start(line: StatusRow) -> tuple[str, str]:
        return line["table"], line["range"][0]

    led = [line for line in partitions if line["leader"] is not None]
    if len(led) == len(partitions):
        return partitions
    led.sort(key=start)

    def is_merged(line: StatusRow) -> bool:
        position = bisect_right(led, start(line), key=start)
        if not position or (heir := led[position - 1])["table"] != line["table"]:
            return False
        return bool(
            line["range"][0] < heir["range"][1] and line["range_epoch"] < heir["range_epoch"]
        )

    return [line for line in partitions if line["leader"] is not None or not is_merged(line)]


def _unmet(node_id: str) -> StatusRow:
    """Return the line for a node that partitions name, but that has never reported."""
    return {
        "node_id": node_id,
        "zone": "",
        "pod": "",
        "state": NodeState.REMOVED.name,
        "draining": False,
        "given_up": False,
        "replicas": 0,
        "size_bytes": 0,
        "free_bytes": 0,
    }


def is_all_seen(partitions: list[StatusRow]) -> bool:
    """Return whether each key of these partitions' table is in a partition with a leader."""
    return _is_covered([line for line in partitions if line["leader"] is not None])


def _is_covered(of_table: list[StatusRow]) -> bool:
    return bool(of_table) and not _uncovered(of_table, [of_table[0]["table"]])


def _uncovered(partitions: list[StatusRow], tables: Iterable[str]) -> list[str]:
    """Return the tables that have keys which no partition is seen to hold."""
    ranges: dict[str, list[tuple[Place, Place]]] = {}
    for line in partitions:
        (start, end), (first_cut, last_cut) = line["range"], line.get("cuts", (0, 0))
        low, high = (int(start, 16), first_cut), (int(end, 16) - bool(last_cut), last_cut)
        ranges.setdefault(line["table"], []).append((low, high))
    return [name for name in tables if _covered(ranges.get(name, [])) < (HASH_SPACE, 0)]


def _covered(ranges: list[tuple[Place, Place]]) -> Place:
    """Return the place up to which these ranges follow each other without a gap."""
    place = 0, 0
    for start, end in sorted(ranges):
        if start > place:
            break
        place = max(place, end)
    return place
