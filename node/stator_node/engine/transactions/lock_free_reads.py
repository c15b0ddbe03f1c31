"""Reads items of several partitions as of one moment, without locking any.

All items are read twice. If none was locked and no version changed, all of them held those values
between the two rounds. Items of a single partition need only one round.
"""

from __future__ import annotations

from collections.abc import Sequence

from stator_core.engine.throttling.refusals import THROTTLED
from stator_core.engine.transactions.evaluation import ONGOING
from stator_core.engine.transactions.messages import AGAIN, Seen, keys_body, read_seen
from stator_core.errors import TransactionConflictException
from stator_core.requests.transactions.actions import cancelled, reason_of
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.cluster_client.partition_call import TOTAL_SECONDS_MAX, PartitionCalls
from stator_node.engine.operations.transactions import Found
from stator_node.engine.transactions import fan_out
from stator_node.engine.transactions.step_runner import check_read_size

ROUNDS_MAX = 4


async def read_together(partition_calls: PartitionCalls, keys: Sequence[bytes]) -> list[Found]:
    """Raises DynamoDBError: a cancellation if items are locked, throttled or keep changing."""
    before: dict[bytes, Seen] = {}
    for _ in range(ROUNDS_MAX):
        now, is_one_moment = await _round(partition_calls, keys, is_again=bool(before))
        troubled = {key for key in keys if now[key].version is None}
        if troubled:
            break
        troubled = {key for key in keys if has_moved(before.get(key), now[key])}
        if is_one_moment or not troubled:
            seen = [now[key] for key in keys]
            return [None if item is None else (item, size) for _, item, size in seen]
        before = now
    conflict = reason_of(TransactionConflictException(ONGOING))
    raise cancelled([conflict if key in troubled else None for key in keys])


def has_moved(before: Seen | None, now: Seen) -> bool:
    return before is None or before.version != now.version


async def _round(
    partition_calls: PartitionCalls, keys: Sequence[bytes], *, is_again: bool
) -> tuple[dict[bytes, Seen], bool]:
    mark = AGAIN if is_again else b""
    code, body_of = OperationCode.READ_TOGETHER, lambda part: mark + keys_body(part)
    answers = await fan_out.send_parts(
        partition_calls, code, keys, bytes, body_of, TOTAL_SECONDS_MAX
    )
    throttled = {
        key: reason_of(answer)
        for part, answer in answers
        if isinstance(answer, THROTTLED)
        for key in part
    }
    if throttled:
        raise cancelled([throttled.get(key) for key in keys])
    seen: dict[bytes, Seen] = {}
    for part, answer in answers:
        if not isinstance(answer, bytes):
            raise answer
        seen.update(zip(part, read_seen(answer), strict=True))
    check_read_size(sum(each.size for each in seen.values()))
    return seen, len(answers) == 1
