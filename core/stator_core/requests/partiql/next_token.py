"""NextToken: where a SELECT goes on, and a digest of what it belongs to.

A token holds all of its state and no secret, so any gateway takes it, also after a restart. A
checksum finds a changed one. Whoever computes a checksum can choose no more than a position among
the rows of their own statement: `pages.py` checks it like any ExclusiveStartKey.
"""

from __future__ import annotations

from base64 import b64decode, b64encode
from decimal import Decimal
from hashlib import blake2b
from typing import Any, Final, NamedTuple

import orjson

from stator_core.errors import ValidationException
from stator_core.model.tables.table import Table
from stator_core.model.values.item import Item, accept_item
from stator_core.requests.partiql.members import StatementRequest

INVALID: Final = "Invalid NextToken"
FOREIGN: Final = "NextToken does not match request"
_DIGEST_BYTES: Final = 12
_FORMAT: Final = b"NextToken 1"  # in the checksum, so a token of another format is invalid


class Position(NamedTuple):
    """The number of the read that goes on, and the key behind which it does."""

    read: int
    key: Item | None


def encode(asked: StatementRequest, table: Table, position: Position) -> bytes:
    """Return the token, which needs no escaping in JSON."""
    content = orjson.dumps([_owner(asked, table), *position])
    return b64encode(_digest(content) + content)


def decode(token: str, asked: StatementRequest, table: Table) -> Position:
    """Return a token's position.

    Raises ValidationException if it is invalid, or belongs to another request or table.
    """
    try:
        raw = b64decode(token, validate=True)
        owner, read, key = orjson.loads(raw[_DIGEST_BYTES:])
    except ValueError, TypeError:
        raise ValidationException(INVALID) from None
    intact = raw[:_DIGEST_BYTES] == _digest(raw[_DIGEST_BYTES:])
    if not intact or type(read) is not int or (key is not None and not accept_item(key)):
        raise ValidationException(INVALID)
    # DynamoDB takes no list or map for the same as before.
    if owner != _owner(asked, table) or any("L" in p or "M" in p for p in asked.parameters):
        raise ValidationException(FOREIGN)
    return Position(read, key)


def _owner(asked: StatementRequest, table: Table) -> str:
    """Return a digest of the request and table that a token belongs to.

    Numbers count with their scale, as in DynamoDB: 1E2 is 1e+2, but 0 is not 0.0.
    """
    numbers = [*map(str, map(Decimal, asked.numbers))]
    owner: list[Any] = [table.table_id, asked.text, asked.parameters, numbers]
    return _digest(orjson.dumps(owner)).hex()


def _digest(content: bytes) -> bytes:
    return blake2b(content, digest_size=_DIGEST_BYTES, person=_FORMAT).digest()
