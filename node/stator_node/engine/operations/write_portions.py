"""Divides a heavy BatchWriteItem into portions, which are written one after the other.

A batch is not atomic, so each portion is a small batch of its own. That also bounds what the
commit, the log and the followers handle in one iteration of their event loops.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from functools import partial
from typing import Final

from stator_core.engine.full_disk import check_writes
from stator_core.engine.partitions.partition import WriteRequest
from stator_core.errors import DynamoDBError, InternalServerError
from stator_core.model.tables.table import Table
from stator_core.requests.items.put_item import PutItem
from stator_node.engine.commit.item_executor import NOT_WRITTEN, WRITTEN_IN_PART, ItemExecutor
from stator_node.engine.commit.request_steps import RequestSteps, portions
from stator_node.pending import Pending, begun

UNDIVIDED_BYTES: Final = 768 * 1024  # Each further portion costs the client another sync.
PORTION_BYTES: Final = 384 * 1024
INDEX_BYTES: Final = 5 * 1024  # An index entry takes about as long as this much of an item.
DIMENSION_BYTES: Final = 100  # The same for one number of an indexed vector.

Writes = Sequence[tuple[Table, WriteRequest]]


def write_weights(writes: Writes) -> list[int]:
    """Estimate the work of each write, in bytes of an item."""
    return [
        len(table.indexes) * INDEX_BYTES
        + (_put_weight(table, write) if type(write) is PutItem else 0)
        for table, write in writes
    ]


def _put_weight(table: Table, put: PutItem) -> int:
    weight = put.item_size
    for index in table.vector_indexes:
        if index.vector is not None and index.vector.attribute in put.item:
            weight += index.vector.dimensions * DIMENSION_BYTES
    return weight


def write_portions(writes: Writes) -> list[slice]:
    """Return a batch's portions. 25 items of 5 KB with five indexes are still one."""
    return portions_by_weight(write_weights(writes))


def portions_by_weight(weights: list[int]) -> list[slice]:
    return [slice(0, None)] if sum(weights) <= UNDIVIDED_BYTES else portions(weights, PORTION_BYTES)


def write_in_portions(
    executor: ItemExecutor, serving: Callable[[str], Table], writes: Writes
) -> RequestSteps[list[bytes]]:
    """`ItemExecutor.write_all` for one process. What cannot be begun later is left unprocessed."""
    answers: list[bytes] = []
    refusal: BaseException | None = None
    for portion in write_portions(writes):
        part = writes[portion]
        yield None
        try:
            # A table may have got an index meanwhile, and the disk may have filled up.
            part = [(serving(table.name), write) for table, write in part]
            for table, write in part:
                write.check(table)
            if space := executor.commit.space:
                check_writes(space, writes[portion.start :])
        except DynamoDBError as error:
            refusal = error
            break
        written: Pending[list[bytes]] = begun(partial(executor.write_all, part))
        yield written
        if isinstance(written.error, NOT_WRITTEN):
            refusal = written.error
            answers += [b""] * len(part)
        elif written.error is not None and any(answers):
            raise InternalServerError(WRITTEN_IN_PART) from written.error
        else:
            answers += written.result()
    if refusal is not None and not any(answers):
        raise refusal
    return answers + [b""] * (len(writes) - len(answers))
