"""Attribute lists: an item travels as the id of its top-level names, and its values in that order.

Clients keep ids for as long as they run, and no error makes them ask again. So an id must never
come to mean another list. Ids follow from the names, which keeps them true in another pool too, and
when a list is stored again. A client that writes with the id of a list that was given up gets an
error, so a list is given up only to make room, and only if nobody has used it for a week.
"""

from __future__ import annotations

from collections import OrderedDict
from collections.abc import Collection, Iterable, Mapping
from hashlib import sha256
from itertools import count
from typing import Final, NamedTuple

import orjson

from stator_core.errors import ValidationException

Names = tuple[str, ...]

EMPTY_ID: Final = 1  # Clients know it without asking.
ID_BITS: Final = 52  # JavaScript's numbers hold them.
NAME_BYTES: Final = 8  # what each name counts beside its text


class Amount(NamedTuple):
    lists: int = 0
    bytes: int = 0

    def plus(self, more: Collection[Names]) -> Amount:
        return Amount(self.lists + len(more), self.bytes + sum(map(size_of, more)))

    def minus(self, names: Names) -> Amount:
        return Amount(self.lists - 1, self.bytes - size_of(names))

    def share_of(self, limit: Amount) -> float:
        return max(self.lists / limit.lists, self.bytes / limit.bytes)

    def exceeds(self, limit: Amount) -> bool:
        return self.lists > limit.lists or self.bytes > limit.bytes


# An owner is a user, a role, or the administrators together. Inventing names stops that one alone.
OWNER_MAX: Final = Amount(5_000, 2 * 2**20)
POOL_MAX: Final = Amount(50_000, 8 * 2**20)
UNUSED_DAYS: Final = 7  # after which a list may make room for a new one


def size_of(names: Names) -> int:
    return len(orjson.dumps(names)) + NAME_BYTES * len(names)


def free_id(names: Names, taken: Collection[Mapping[int, Names]]) -> int:
    """Return the first of this list's candidate ids that no other list has.

    DO NOT CHANGE the candidates: clients keep the ids.
    """
    text = orjson.dumps(names)
    digests = (sha256(b"%d%b" % (attempt, text)).digest() for attempt in count())
    ids = (int.from_bytes(digest[:8]) >> 64 - ID_BITS for digest in digests)
    return next(
        each
        for each in ids
        if each > EMPTY_ID and all(lists.get(each, names) == names for lists in taken)
    )


def check_room(of_owner: Amount, of_pool: Amount) -> None:
    """Raise ValidationException if an amount, with the new lists included, exceeds its limit."""
    for amount, limit, whose in (
        (of_owner, OWNER_MAX, "one user or role"),
        (of_pool, POOL_MAX, "all clients together"),
    ):
        if amount.exceeds(limit):
            raise ValidationException(
                "DAX's protocol keeps every list of top-level attribute names: up to "
                f"{limit.lists} lists and {limit.bytes >> 20} MB for {whose}. This request needs "
                f"more, and a list makes room only when it has not been used for {UNUSED_DAYS} "
                "days. Keep names that vary inside a map, or write these items by the HTTP API."
            )


class Lists:
    """Attribute lists, by id and by names. `names` is in the order of their last use.

    `used` has the ids that a `Lookup` has met since its owner last emptied it.
    """

    def __init__(self) -> None:
        self.names: OrderedDict[int, Names] = OrderedDict()
        self.ids: dict[Names, int] = {}
        self.bytes = 0
        self.used: set[int] = set()

    def add(self, lists: Iterable[tuple[int, Names]]) -> None:
        for list_id, names in lists:
            if list_id in self.names:
                self.names.move_to_end(list_id)
            else:
                self.names[list_id] = names
                self.ids.setdefault(names, list_id)
                self.bytes += size_of(names)

    @property
    def amount(self) -> Amount:
        return Amount(len(self.names), self.bytes)

    def trim(self, limit: Amount) -> None:
        """Forget those unused longest."""
        while self.amount.exceeds(limit):
            self.remove(next(iter(self.names)))

    def remove(self, list_id: int) -> None:
        names = self.names.pop(list_id)
        if self.ids.get(names) == list_id:
            del self.ids[names]
        self.bytes -= size_of(names)
        self.used.discard(list_id)


class Lookup:
    """The lists of one request or answer. It notes those that are not known, and goes on.

    So all of them can be asked for at once. What was made while any is `missing` is of no use.
    """

    __slots__ = ("_known", "missing_ids", "missing_names", "own")

    def __init__(self, known: Lists) -> None:
        self._known = known
        # All that it has met or been told: `known` may forget them while it asks for others.
        self.own: dict[int | Names, tuple[int, Names]] = dict(_EMPTY)
        self.missing_ids: dict[int, None] = {}
        self.missing_names: dict[Names, None] = {}

    @property
    def is_missing(self) -> bool:
        return bool(self.missing_ids or self.missing_names)

    def names_of(self, list_id: int) -> Names | None:
        if (pair := self.own.get(list_id)) is not None:
            return pair[1]
        if (names := self._known.names.get(list_id)) is None:
            self.missing_ids[list_id] = None
        else:
            self._use(list_id, names)
        return names

    def id_of(self, names: Names) -> int:
        if (pair := self.own.get(names)) is not None:
            return pair[0]
        if (list_id := self._known.ids.get(names)) is None:
            self.missing_names[names] = None
            return 0
        self._use(list_id, names)
        return list_id

    def learn(self, lists: Iterable[tuple[int, Names]]) -> None:
        """Add lists that were missing. Raises ValidationException if an id is still missing."""
        for list_id, names in lists:
            self.own[list_id] = self.own[names] = list_id, names
        for list_id in self.missing_ids:
            if list_id not in self.own:
                raise ValidationException(
                    f"No list of attribute names has the id {list_id}. This client knows it from "
                    f"other data, or has not used it for {UNUSED_DAYS} days: make a new client."
                )
        self.missing_ids, self.missing_names = {}, {}

    def _use(self, list_id: int, names: Names) -> None:
        self._known.names.move_to_end(list_id)
        self._known.used.add(list_id)
        self.own[list_id] = self.own[names] = list_id, names


_EMPTY: Final[dict[int | Names, tuple[int, Names]]] = {EMPTY_ID: (EMPTY_ID, ()), (): (EMPTY_ID, ())}
