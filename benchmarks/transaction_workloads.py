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
from harness.servers import SIGNER
from harness.workloads import Request, item, requests_of

ITEMS_EACH_ROUND = 30_000  # a round ends early when it has used them up

Round = Callable[[], list[bytes]]  # makes the signed requests of one round


def transaction(items: Sequence[dict[str, Any]]) -> Request:
    return "TransactWriteItems", {
        "TransactItems": [{"Put": {"TableName": TABLE, "Item": each}} for each in items],
        "ClientRequestToken": str(uuid.uuid4()),
    }


def transactions(groups: Sequence[Sequence[int]], count: int) -> list[bytes]:
    """Each puts one item of each group."""
    return [
        SIGNER.request(*transaction([item(group[turn % len(group)]) for group in groups]))
        for turn in range(count)
    ]


def singles(workload: Callable[[int], Request]) -> Round:
    """Each has an invocation id of its own, unsigned, as boto3 sends it."""
    signed = functools.cache(lambda: requests_of(workload, SIGNER))

    def make() -> list[bytes]:
        line = b"\r\namz-sdk-invocation-id: " + str(uuid.uuid4()).encode()[:24] + b"%012d\r\n"
        many = signed() * (ITEMS_EACH_ROUND // len(signed()))
        return [each.replace(b"\r\n", line % turn, 1) for turn, each in enumerate(many)]

    return make


def check_spread(zones: Zones, groups: Sequence[Sequence[int]]) -> None:
    """Raise TimeoutError unless each partition counts just as many items as its group has."""
    sizes = [len(group) for group in groups]
    zones.wait(
        f"partitions of {sizes} items",
        lambda: [each["items"] for each in zones.partitions()] == sizes,
    )
