"""DynamoDB's JSON as both HTTP and gRPC's stream carry it: its operations, bounds and errors.

Used by `http/request.py` and `grpc/stream.py`, so that both refuse the same requests alike.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any, Final

import orjson

from stator_core.errors import (
    DynamoDBError,
    RequestEntityTooLargeException,
    SerializationException,
    ThrottlingException,
)
from stator_node.api import json_tokens

# After reading or parsing so much, other clients come first. libuv would read on for up to 8 MB.
LONG_READ_BYTES: Final = 192 * 1024

# Strings, objects, lists and commas of a body: what it costs to parse and check. A legal item
# of the smallest values that are not empty has 820,000 (a list of `{"N":"0"}`: 2 bytes each of
# its 400 KB); 16 MB of empty strings would have seven million, and hold everybody for seconds.
BODY_TOKENS_MAX: Final = 850_000
# The same where the request carries no items: keys, conditions, names.
BODY_WITHOUT_ITEMS_TOKENS_MAX: Final = 100_000
UNCOUNTED_BYTES_MAX: Final = 256 * 1024  # So short a body has too few tokens to be counted.
CARRY_ITEMS: Final = frozenset({
    "BatchWriteItem", "PutItem", "TransactWriteItems", "UpdateItem",
    "BatchExecuteStatement", "ExecuteStatement", "ExecuteTransaction",
})  # fmt: skip


def dynamodb_operations(operations: Iterable[str]) -> set[str]:
    """Return an executor's operations without those of other services, which have a colon."""
    return {name for name in operations if ":" not in name}


def parse_json(body: bytes | bytearray, operation: str) -> Any:
    """Return the JSON of a request, or None if it is empty. Raises DynamoDBError.

    A body of too many values is refused first: building them all would stall everybody else.
    """
    is_long = len(body) > UNCOUNTED_BYTES_MAX
    if is_long:
        tokens = BODY_TOKENS_MAX if operation in CARRY_ITEMS else BODY_WITHOUT_ITEMS_TOKENS_MAX
        if not json_tokens.at_most(body, tokens):
            raise RequestEntityTooLargeException
    if not body:
        return None
    try:  # orjson refuses a `LongBody` itself.
        return orjson.loads(memoryview(body) if is_long else body)
    except orjson.JSONDecodeError:
        raise SerializationException from None


def error_body(error: DynamoDBError) -> bytes:
    """Return the JSON of an error."""
    return orjson.dumps(error.body())


TOO_MANY_WAIT: Final = "Too many requests are waiting. Nothing was begun: try again."
NOT_ADMITTED: Final = error_body(ThrottlingException(TOO_MANY_WAIT))
