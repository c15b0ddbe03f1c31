"""The requests of `transactions.py`. None with a token or an id is sent to a server twice.

A server would answer the second from memory, so each round gets new ones. Neighbours in a list have
no item in common: what is measured is the work, not a quarrel.
"""

from __future__ import annotations

import functools
import uuid
from collections.abc import Callable, Sequence
from typing import Any

from cluster_events import TABLE, Zones
from servers import SIGNER
from stator_core.model.keys.key_format import HASH_SPACE, Layout, hash_of
from stator_core.model.tables.table import KeyAttribute
from workloads import ITEMS, Request, item, key_of, requests_of

ITEMS_EACH_ROUND = 30_000  # a round ends early when it has used them up
PARTITIONS = 3

Round = Callable[[], list[bytes]]  # makes the signed requests of one round


def select(number: int) -> Request:
    statement = f'SELECT * FROM "{TABLE}" WHERE id = ?'
    return "ExecuteStatement", {"Statement": statement, "Parameters": [key_of(number)]}


def transaction(items: Sequence[dict[str, Any]]) -> Request:
    return "TransactWriteItems", {
        "TransactItems": [{"Put": {"TableName": TABLE, "Item": each}} for each in items],
        "ClientRequestToken": str(uuid.uuid4()),
    }


def transactions(groups: Sequence[Sequence[int]]) -> Round:
    """Each puts one item of each group."""

    def make() -> list[bytes]:
        return [
            SIGNER.request(*transaction([item(group[turn % len(group)]) for group in groups]))
            for turn in range(ITEMS_EACH_ROUND // len(groups))
        ]

    return make


def singles(workload: Callable[[int], Request]) -> Round:
    """Each has an invocation id of its own, unsigned, as boto3 sends it."""
    signed = functools.cache(lambda: requests_of(workload, SIGNER))

    def make() -> list[bytes]:
        line = b"\r\namz-sdk-invocation-id: " + str(uuid.uuid4()).encode()[:24] + b"%012d\r\n"
        many = signed() * (ITEMS_EACH_ROUND // len(signed()))
        return [each.replace(b"\r\n", line % turn, 1) for turn, each in enumerate(many)]

    return make


def split_in_three(zones: Zones) -> list[list[int]]:
    """Cut the table, and give the numbers of the items in each partition that is then reported."""
    for count in range(1, PARTITIONS):
        last = _whole(zones, count)[-1]["partition_id"]
        zones.ask("split", str(last), "--at", f"{HASH_SPACE * count // PARTITIONS:x}")
    layout = Layout(0, (KeyAttribute("id", "S"),), ())
    hashes = [hash_of(layout.key({"id": key_of(number)})) for number in range(ITEMS)]
    ranges = [range(*(int(end, 16) for end in each["range"])) for each in _whole(zones, PARTITIONS)]
    return [[number for number in range(ITEMS) if hashes[number] in each] for each in ranges]


def check_spread(zones: Zones, groups: Sequence[Sequence[int]]) -> None:
    """Raise TimeoutError unless each partition counts just as many items as its group has."""
    sizes = [len(group) for group in groups]
    zones.wait(
        f"partitions of {sizes} items",
        lambda: [each["items"] for each in zones.partitions()] == sizes,
    )


def _whole(zones: Zones, count: int) -> list[dict[str, Any]]:
    zones.wait(f"{count} partitions", lambda: len(zones.partitions()) == count and zones.is_whole())
    return zones.partitions()
