"""The errors for a refused key, number or value.

They are apart from the rules that raise them, because a compiled class must not inherit from an
interpreted one (`docs/design/compiled.md`).
"""

from __future__ import annotations

from enum import Enum, auto

from stator_core.errors import ValidationException


class EmptyKey(ValidationException):
    """An empty value for a key of the table or an index: it refuses a whole transaction."""


class NumberRefused(ValidationException):
    """A text or a result that is no DynamoDB number.

    The two validation layers of DynamoDB word some refusals differently: `message_new` and
    `message_old` are the bare texts. `message` is the new one.
    """

    def __init__(self, message_new: str, message_old: str | None = None) -> None:
        super().__init__(message_new)
        self.message_new = message_new
        self.message_old = message_new if message_old is None else message_old


class Family(Enum):
    """The kinds of refusal; DynamoDB wraps and prefixes each kind in its own way."""

    NUMBER = auto()
    SET = auto()  # duplicates
    EMPTY_SET = auto()
    NULL_FALSE = auto()
    NESTING = auto()
    EMPTY_NAME = auto()
    EMPTY_VALUE = auto()
    TWO_MEMBERS = auto()


_NO_VALUE = frozenset((Family.EMPTY_VALUE, Family.TWO_MEMBERS))


class ValueRefused(ValidationException):
    """One refused value. `message_new`, `message_old`: the bare texts of the two layers.

    `old_layer`: this very value makes DynamoDB read the whole request by the old layer.
    """

    def __init__(
        self,
        family: Family,
        message_new: str,
        message_old: str | None = None,
        *,
        old_layer: bool = False,
    ) -> None:
        super().__init__(message_new)
        self.family = family
        self.message_new = message_new
        self.message_old = message_new if message_old is None else message_old
        self.old_layer = old_layer

    @property
    def names_the_placeholder(self) -> bool:
        """Whether the new layer too says `... contains invalid value: ... for key :v` of it.

        The old layer says it of every refusal in ExpressionAttributeValues (captured 2026-10).
        """
        return self.family in _NO_VALUE

    @property
    def enveloped_on_writes(self) -> bool:
        """Whether PutItem, UpdateItem, DeleteItem put `1 validation error detected: ` before it."""
        return self.family not in _NO_VALUE and not self.old_layer
