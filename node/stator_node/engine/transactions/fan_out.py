"""Fans a request out to each partition that holds some of several items, all at once.

Used by the coordinator and by recovery. A part whose partition has split is divided again.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence

from stator_core.engine.transactions.messages import Finish, finish_body
from stator_core.errors import DynamoDBError
from stator_core.model.keys.key_format import hash_of, identifier_of
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.cluster_client.partition_call import PartitionCalls, Scattered
from stator_node.engine.cluster_client.view import ClusterView
from stator_node.pending import Pending

# A late copy of one of these would lock, or commit, a second time.
NEVER_TWICE = frozenset((OperationCode.PREPARE, OperationCode.DECIDE))


def divide[T](
    view: ClusterView, things: Sequence[T], key_of: Callable[[T], bytes]
) -> list[list[T]]:
    """Group the things by the partitions that hold their keys, as far as the view knows."""
    parts: dict[object, list[T]] = {}
    for thing in things:
        key = key_of(thing)
        partition = view.partition_of(identifier_of(key), hash_of(key))
        # While a split is only half known, both halves may still have the parent's id.
        known = partition and (partition.partition_id, partition.range_epoch)
        parts.setdefault(known or identifier_of(key), []).append(thing)
    return list(parts.values())


def send(
    partition_calls: PartitionCalls,
    code: OperationCode,
    keys: Sequence[bytes],
    body: bytes,
    seconds: float,
) -> Pending[bytes]:
    """Send to the leader that holds all these keys or anchors. Fails: DynamoDBError, Scattered."""
    places, once = list(map(hash_of, keys)), code in NEVER_TWICE
    return partition_calls.send(
        identifier_of(keys[0]), places, code, body, is_write=once, seconds=seconds
    )


async def send_parts[T](
    partition_calls: PartitionCalls,
    code: OperationCode,
    things: Sequence[T],
    key_of: Callable[[T], bytes],
    body_of: Callable[[list[T]], bytes],
    seconds: float,
    subdivide: Callable[[list[T]], list[list[T]]] | None = None,
) -> list[tuple[list[T], bytes | DynamoDBError]]:
    """Send each partition its part, and return every part with its answer or error.

    `subdivide` cuts one partition's part into several requests.
    """
    answers: list[tuple[list[T], bytes | DynamoDBError]] = []
    while things:
        parts = divide(partition_calls.view, things, key_of)
        if subdivide is not None:
            parts = [each for part in parts for each in subdivide(part)]
        sent = [
            send(partition_calls, code, [*map(key_of, each)], body_of(each), seconds)
            for each in parts
        ]
        scattered: list[T] = []
        for part, answer in zip(parts, sent, strict=True):
            try:
                answers.append((part, await answer))
            except DynamoDBError as error:
                error.forget_frames()
                answers.append((part, error))
            except Scattered:
                scattered += part
        things = scattered
    return answers


async def finish(
    partition_calls: PartitionCalls, finishes: Sequence[Finish], seconds: float
) -> list[Finish]:
    """Have partitions commit or abort these locks. Return those not confirmed in time."""
    answers = await send_parts(
        partition_calls,
        OperationCode.FINISH,
        finishes,
        lambda each: each.anchor,
        finish_body,
        seconds,
    )
    return [each for part, answer in answers if not isinstance(answer, bytes) for each in part]
