"""A unary call's request as DynamoDB's JSON, and its answer as a message, in slices if long."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any, Final

import orjson
from google.protobuf.message import DecodeError

from stator_core.engine.scheduling import WorkClass
from stator_core.errors import SerializationException, ValidationException
from stator_core.model.values.rules import NESTING
from stator_node.api.grpc.contract import Operation
from stator_node.api.grpc.limits import GrpcLimits
from stator_node.api.grpc.long_answer import STEP_CHARACTERS, LongAnswer
from stator_node.api.grpc.reading import Reading
from stator_node.api.grpc.wire import ValueCount, layout_of
from stator_node.api.grpc.writers import writer_of
from stator_node.api.json_body import CARRY_ITEMS, LONG_READ_BYTES
from stator_node.scheduler import running_scheduler

SHORT_ANSWER_BYTES_MAX: Final = STEP_CHARACTERS
VALUE_BYTES_MIN: Final = 2
STEP_MICROSECONDS_MIN: Final = 100


class UnaryMessages:
    """The requests and answers of one operation."""

    def __init__(self, operation: Operation, limits: GrpcLimits) -> None:
        self._request = operation.request
        self._writer = writer_of(operation.response.DESCRIPTOR)
        has_items = operation.name in CARRY_ITEMS
        self._values_max = limits.values_max if has_items else limits.values_without_items_max

    async def read(self, request: bytes) -> dict[str, Any]:
        """Return a request's members. Raises DynamoDBError."""
        if len(request) > VALUE_BYTES_MIN * self._values_max:
            layout = layout_of(self._request.DESCRIPTOR)
            await _in_slices(ValueCount(request, layout, self._values_max).steps())
        reading = Reading(self._parse(request))
        await _in_slices(reading.steps())
        if len(request) > LONG_READ_BYTES:  # Executing it is a long step too.
            await running_scheduler().next_slice(WorkClass.PAGES)
        return reading.members

    def write_short(self, answer: bytes) -> bytes:
        return self._writer.write(orjson.loads(answer)) if answer else b""

    async def write_long(self, answer: bytes) -> bytes:
        writing = LongAnswer(answer, self._writer)
        await _in_slices(writing.steps())
        return writing.serialized

    def _parse(self, request: bytes) -> Any:
        try:
            return self._request.FromString(request)
        except DecodeError as error:
            # Protobuf reads 100 messages deep, and only values nest so far.
            if "MaxDepth" in str(error):
                raise ValidationException(NESTING) from error
            raise SerializationException(str(error)) from error


async def _in_slices(steps: Iterator[None]) -> None:
    for _ in steps:
        await running_scheduler().give_way(WorkClass.PAGES, STEP_MICROSECONDS_MIN)
