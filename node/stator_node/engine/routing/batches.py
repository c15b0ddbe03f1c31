"""A gateway's BatchGetItem and BatchWriteItem: sends a batch out in parts, and merges the answers.

A part is the entries of one table in one partition. A plain put (`operations/plain.py`) is a part
of its own, so that no leader parses it. Invariant: an entry is sent again only if its part was not
begun, because a split had divided the part or a transaction had locked some of it.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass

import orjson

from stator_core.capacity import merge_consumed
from stator_core.engine.partitions.partition import NOTHING
from stator_core.errors import ServiceUnavailable, TransactionConflictException, ValidationException
from stator_core.json_types import Body
from stator_core.model.keys import keys
from stator_core.model.keys.key_format import hash_of
from stator_core.model.sizes import STEP_BYTES_MAX
from stator_core.model.tables.storage_quota import quota_message
from stator_core.model.tables.table import Table
from stator_core.requests.items import batch_get_item, batch_write_item
from stator_core.requests.items.batch_write_item import TableWrites
from stator_core.requests.items.put_item import PutItem
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.cluster_client.partition_call import PartitionCalls, Scattered
from stator_node.engine.cluster_client.undeletion_flags import check_not_undeleted
from stator_node.engine.cluster_client.view import ClusterView
from stator_node.engine.commit.item_executor import NOT_WRITTEN, REFUSED_FOR_NOW
from stator_node.engine.operations.plain import is_plain_put, put_body
from stator_node.engine.operations.write_portions import write_portions
from stator_node.pending import Pending, Tasks, after_others, all_ended, failed

PART_BYTES_MAX = 2 * STEP_BYTES_MAX  # A full batch of text or binary data is smaller.
LONG_ANSWER_BYTES = 1 << 20
ALL_WRITTEN = b'{"UnprocessedItems":{}}'
_PLAIN_PUT = OperationCode.PLAIN_PUT  # An enumeration's members cost a lookup by name each time.


@dataclass(slots=True)
class BatchEntry:
    """One key or write of a batch: its JSON as the client `sent` it, its table and its hash."""

    table: Table
    name: str  # of the table, as the client has it
    place: int
    sent: Body | orjson.Fragment
    plain_put: bytes | None = None  # the body of a PLAIN_PUT, if the entry is one


Part = list[BatchEntry]


class _TooLargeAtOnce(Exception):
    """A part's items are so large as JSON that they must be sent one after another."""


class Batches:
    """Both operations raise, or fail with, DynamoDBError."""

    def __init__(self, view: ClusterView, partition_calls: PartitionCalls) -> None:
        self._view = view
        self._calls = partition_calls
        self._tasks = Tasks()

    def get(self, body: Body) -> Pending[bytes]:
        request = batch_get_item.parse(body)
        entries: list[BatchEntry] = []
        tables = [self._view.serving(wanted.table_name) for wanted in request.tables]
        for wanted, table in zip(request.tables, tables, strict=True):
            wanted.check(table)
            # As written: the node would take 1 and 1.0, once canonical, for one key given twice.
            entries += [
                BatchEntry(table, wanted.sent_name, keys.hash_place(table, key), sent)
                for key, sent in zip(wanted.keys, map(orjson.Fragment, wanted.written), strict=True)
            ]
        eventual = {wanted.sent_name: not wanted.consistent_read for wanted in request.tables}

        def of(part: Part) -> Body:
            name = part[0].name
            return {name: {**body["RequestItems"][name], "Keys": [entry.sent for entry in part]}}

        def left(part: Part) -> Body:
            return {"Responses": {part[0].name: []}, "UnprocessedKeys": of(part)}

        def send(part: Part) -> Pending[bytes]:
            return self._calls.send(
                part[0].table.identifier,
                [entry.place for entry in part],
                OperationCode.BATCH_GET_ITEM,
                orjson.dumps({**body, "RequestItems": of(part)}),
                eventual=eventual[part[0].name],
            )

        return self._tasks.start(self._in_parts([entries], send, left, REFUSED_FOR_NOW))

    def write(self, body: Body) -> Pending[bytes]:
        request = batch_write_item.parse(body)
        entries: list[BatchEntry] = []
        tables = [self._view.serving(wanted.table_name) for wanted in request.tables]
        for wanted, table in zip(request.tables, tables, strict=True):
            wanted.check(table)
            entries += _entries_of(wanted, table)
        options = batch_write_item.options_of(body)

        def of(part: Part) -> Body:
            return {part[0].name: [entry.sent for entry in part]}

        def left(part: Part) -> Body:
            return {"UnprocessedItems": of(part)}

        def send(part: Part) -> Pending[bytes]:
            first = part[0]
            if first.plain_put is not None:
                if undeleted := self._view.undeletion_flags:
                    try:
                        check_not_undeleted(undeleted, (first.table,))
                    except ServiceUnavailable as error:
                        return failed(error)
                places, code, data = [first.place], _PLAIN_PUT, first.plain_put
            else:
                places, code = [entry.place for entry in part], OperationCode.BATCH_WRITE_ITEM
                data = orjson.dumps({**options, "RequestItems": of(part)})
                if len(data) > PART_BYTES_MAX and len(part) > 1:
                    return failed(_TooLargeAtOnce())
            return self._calls.send(first.table.identifier, places, code, data, is_write=True)

        asked = zip(request.tables, tables, strict=True)
        portions = write_portions([(table, each) for of, table in asked for each in of.writes])
        divided = [entries[each] for each in portions]
        return self._tasks.start(self._in_parts(divided, send, left, NOT_WRITTEN))

    async def _in_parts(
        self,
        portions: list[list[BatchEntry]],
        send: Callable[[Part], Pending[bytes]],
        left: Callable[[Part], Body],
        refusals: tuple[type[Exception], ...],
    ) -> bytes:
        """Send a batch's portions to their partitions, one after the other, and merge the answers.

        `left` reports entries as unprocessed: those that a transaction has locked, and those that
        got one of the `refusals`. If all did, the batch fails instead. A refusal promises that
        nothing was begun, so it must not be the answer to a batch of which a part was written.
        Source: AWS API Reference, BatchWriteItem: "If none of the items can be processed ...".
        """
        answers: list[bytes] = []
        refused: list[BaseException] = []
        parts: list[Part] = []
        while parts or portions:
            if not parts:
                first, *others = portion = portions.pop(0)
                if sum(len(each.plain_put or b"") for each in portion) > PART_BYTES_MAX:
                    portion, portions = [first], [[each] for each in others] + portions
                parts = self._divide(portion)
            calls = list(map(send, parts))
            await all_ended(calls)
            sent, parts = parts, []
            for part, call in zip(sent, calls, strict=True):
                match error := call.error:
                    case None:
                        answers.append(call.result())
                    case Scattered():
                        parts += self._divide(part)
                    case _TooLargeAtOnce():
                        portions += [[entry] for entry in part]
                    case TransactionConflictException() if len(part) > 1:
                        parts += [[entry] for entry in part]  # to find the locked ones
                    case TransactionConflictException():
                        answers.append(orjson.dumps(left(part)))
                    case _ if isinstance(error, refusals):
                        refused.append(error)
                        if portions and isinstance(error, ServiceUnavailable):
                            # Or each portion would wait its own seconds for the same partition.
                            portions = [[entry for each in portions for entry in each]]
                        answers.append(orjson.dumps(left(part)))
                    case _:
                        raise error
        if len(refused) == len(answers):
            raise refused[0]
        if sum(map(len, answers)) > LONG_ANSWER_BYTES:  # Receiving them was a long step already.
            await after_others(lambda: None)
        # A plain put answers NOTHING. If all did, the batch is one of writes.
        answers = [each for each in answers if each != NOTHING] or [ALL_WRITTEN]
        return answers[0] if len(answers) == 1 else merge_batch(list(map(orjson.loads, answers)))

    def _divide(self, entries: list[BatchEntry]) -> list[Part]:
        """Divide entries into parts, by the partitions that the view knows of."""
        plain: list[Part] = []
        others: dict[tuple[int, int, str], Part] = {}
        for entry in entries:
            if entry.plain_put is not None:
                plain.append([entry])
                continue
            partition = self._view.partition_of(entry.table.identifier, entry.place)
            # While a split is only half known, both halves may have the parent's id.
            known = (0, 0) if partition is None else (partition.partition_id, partition.range_epoch)
            others.setdefault((*known, entry.name), []).append(entry)
        return [*plain, *others.values()]


def _entries_of(wanted: TableWrites, table: Table) -> list[BatchEntry]:
    """Return one table's writes, as plain puts only if all of them are.

    So a partition whose disk is full refuses its deletes together with its puts, and begins none.
    """
    name, writes = wanted.sent_name, wanted.writes
    puts = [each for each in writes if isinstance(each, PutItem) and is_plain_put(each, table)]
    if table.is_over_quota and any(isinstance(each, PutItem) for each in writes):
        raise ValidationException(quota_message(table.name))  # A batch must not fail in part.
    if len(puts) < len(writes):
        return [
            BatchEntry(table, name, keys.hash_place(table, write.key_item()), sent)
            for write, sent in zip(writes, wanted.sent, strict=True)
        ]
    entries = []
    for put, sent in zip(puts, wanted.sent, strict=True):
        key = keys.item_key(table, put.item)
        entries.append(BatchEntry(table, name, hash_of(key), sent, put_body(key, put)))
    return entries


def merge_batch(parts: list[Body]) -> bytes:
    """Merge the answers to a batch's parts: join each table's lists, and add up capacity."""
    answer: Body = {}
    consumed: dict[str, list[Body]] = {}
    for part in parts:
        for member in ("Responses", "ItemCollectionMetrics", "UnprocessedItems"):
            if member in part:
                joined = answer.setdefault(member, {})
                for name, entries in part[member].items():
                    joined.setdefault(name, []).extend(entries)
        if "UnprocessedKeys" in part:
            joined = answer.setdefault("UnprocessedKeys", {})
            for name, rest in part["UnprocessedKeys"].items():
                joined.setdefault(name, {**rest, "Keys": []})["Keys"].extend(rest["Keys"])
        for capacity in part.get("ConsumedCapacity", ()):
            consumed.setdefault(capacity["TableName"], []).append(capacity)
    if consumed:
        answer["ConsumedCapacity"] = [merge_consumed(each) for each in consumed.values()]
    return orjson.dumps(answer)
