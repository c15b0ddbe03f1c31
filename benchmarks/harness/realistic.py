"""Items like an application's, in four tables, and the mix of writes that the bill counts.

Items are nested, with repeated names, UUIDs, times and free text, and have just under 1 KB by
DynamoDB's count. No request repeats, because a compressed link would send it for next to nothing.
An overwrite shares only its key with the item that it replaces.
"""

from __future__ import annotations

import base64
import itertools
import random
import time
import uuid
from collections.abc import Callable, Sequence
from typing import Any

from harness.workloads import SEED, Request
from stator_core.model.values.item import item_size

BILLED_BYTES = 1_000  # of a new item. An update may add a few.
STATES = ("OPEN", "PENDING", "APPROVED", "SHIPPED", "CLOSED")
COUNTRIES = ("US", "US", "DE", "GB", "FR", "JP", "BR", "IN")
YEAR = range(1_767_225_600, 1_798_761_600)  # 2026, in seconds
LETTERS = "eeeeeetttttaaaaooooiiiinnnnssshhhrrrddllccuummwfgypbvk"  # about as often as in English
Item = dict[str, Any]

_SPELLING = random.Random(SEED)
_WORDS = sorted(
    ("".join(_SPELLING.choices(LETTERS, k=_SPELLING.randint(3, 9))) for _ in range(3_000)), key=len
)
_ZIPF = list(itertools.accumulate(1 / rank for rank in range(1, len(_WORDS) + 1)))


def _text(chance: random.Random, words: int) -> str:
    return " ".join(chance.choices(_WORDS, cum_weights=_ZIPF, k=words))


def _uuid(chance: random.Random) -> str:
    return str(uuid.UUID(int=chance.getrandbits(128), version=4))


def _time(chance: random.Random) -> str:
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(chance.choice(YEAR)))


def _address(chance: random.Random) -> Item:
    return {
        "street": f"{chance.randrange(1, 400)} {_text(chance, 2)}",
        "city": _text(chance, 1),
        "postalCode": f"{chance.randrange(100_000):05d}",
        "country": chance.choice(COUNTRIES),
    }


def _order(chance: random.Random) -> Item:
    lines = [
        {
            "productCode": f"SKU-{chance.randrange(100_000):05d}",
            "description": _text(chance, 3),
            "quantity": chance.randint(1, 4),
            "unitPrice": chance.randrange(100, 20_000) / 100,
            "isGiftWrapped": chance.random() < 0.1,
        }
        for _ in range(chance.randint(4, 5))
    ]
    return {"customerId": _uuid(chance), "shippingAddress": _address(chance), "lines": lines}


def _profile(chance: random.Random) -> Item:
    channels = "emailEnabled", "pushEnabled", "textMessageEnabled"
    return {
        "emailAddress": f"{_text(chance, 2).replace(' ', '.')}@example.com",
        "addresses": [_address(chance) for _ in range(chance.randint(2, 3))],
        "devices": [{"deviceId": _uuid(chance), "lastSeenAt": _time(chance)} for _ in range(2)],
        "notifications": {
            topic: {each: chance.random() < 0.5 for each in channels}
            for topic in ("orders", "promotions", "security")
        },
    }


def _ticket(chance: random.Random) -> Item:
    people = _uuid(chance), _uuid(chance)
    comments = [
        {
            "authorId": chance.choice(people),
            "createdAt": _time(chance),
            "visibility": chance.choice(("PUBLIC", "INTERNAL")),
            "body": _text(chance, 6),
        }
        for _ in range(4)
    ]
    return {"reporterId": people[0], "assigneeId": people[1], "comments": comments}


def _shipment(chance: random.Random) -> Item:
    scans = [
        {
            "scannedAt": _time(chance),
            "eventType": chance.choice(("ARRIVED_AT_FACILITY", "DEPARTED", "OUT_FOR_DELIVERY")),
            "location": {"city": _text(chance, 1), "country": chance.choice(COUNTRIES)},
        }
        for _ in range(chance.randint(5, 6))
    ]
    return {"orderId": _uuid(chance), "destination": _address(chance), "scans": scans}


SHAPES: dict[str, Callable[[random.Random], Item]] = {
    "orders": _order,
    "profiles": _profile,
    "tickets": _ticket,
    "shipments": _shipment,
}
TABLES = tuple(SHAPES)


def _typed(value: object) -> Item:
    match value:
        case str():
            return {"S": value}
        case bool():
            return {"BOOL": value}
        case dict():
            return {"M": {name: _typed(each) for name, each in value.items()}}
        case list():
            return {"L": [_typed(each) for each in value]}
        case _:
            return {"N": f"{value:g}"}


def key_of(number: int) -> Item:
    return {"id": {"S": f"customer#{uuid.uuid5(uuid.NAMESPACE_OID, str(number))}"}}


def realistic_item(table: str, number: int, chance: random.Random) -> Item:
    """The table is one of TABLES, with or without a suffix such as `-2`."""
    shape = SHAPES[table.partition("-")[0]]
    own: Item = {"status": chance.choice(STATES), "createdAt": _time(chance), "revision": 1}
    own |= {"updatedAt": _time(chance), **shape(chance), "notes": ""}
    item: Item = key_of(number) | _typed(own)["M"]
    room = max(0, BILLED_BYTES - item_size(item))
    return item | {"notes": {"S": _text(chance, room // 4 + 1)[:room]}}


def random_item(_table: str, number: int, chance: random.Random) -> Item:
    """Return an item of random bytes, as a client stores that compresses or encrypts them."""
    own = {"status": chance.choice(STATES), "updatedAt": _time(chance), "revision": 1, "data": ""}
    item: Item = key_of(number) | _typed(own)["M"]
    data = chance.randbytes(BILLED_BYTES - item_size(item))
    return item | {"data": {"B": base64.b64encode(data).decode()}}


class Application:
    """Draws requests for the items that it has made. The tables' partition key is `id`, a string.

    Applications that share tables start their items' numbers far apart, with `first`.
    """

    def __init__(
        self,
        item: Callable[[str, int, random.Random], Item] = realistic_item,
        tables: Sequence[str] = TABLES,
        first: int = 0,
    ) -> None:
        self._item, self._tables = item, tables
        self._chance = random.Random(SEED + first)
        self._kinds = itertools.cycle((self.new_item, self.overwrite, self.update))
        self.numbers = range(first, first)

    def write(self) -> Request:
        """Return a new item, an overwrite and a small update in turn."""
        return next(self._kinds)()

    def new_item(self) -> Request:
        self.numbers = range(self.numbers.start, self.numbers.stop + 1)
        return self._put(self.numbers[-1])

    def overwrite(self) -> Request:
        return self._put(self._existing())

    def update(self) -> Request:
        values = {":status": self._chance.choice(STATES), ":now": _time(self._chance), ":one": 1}
        return "UpdateItem", self._any_item() | {
            "UpdateExpression": "SET #status = :status, updatedAt = :now ADD revision :one",
            "ExpressionAttributeNames": {"#status": "status"},
            "ExpressionAttributeValues": _typed(values)["M"],
        }

    def read(self) -> Request:
        return "GetItem", self._any_item()

    def _existing(self) -> int:
        return self._chance.choice(self.numbers)

    def _put(self, number: int) -> Request:
        table = self._table_of(number)
        return "PutItem", {"TableName": table, "Item": self._item(table, number, self._chance)}

    def _any_item(self) -> Item:
        number = self._existing()
        return {"TableName": self._table_of(number), "Key": key_of(number)}

    def _table_of(self, number: int) -> str:
        return self._tables[number % len(self._tables)]
