"""The tables of the cut-out. Each has one partition, and stands for one of the sized pool."""

from __future__ import annotations

import functools
import itertools
import random
from collections.abc import Callable

import orjson

from bill.sizing import READS_PER_WRITE
from harness import realistic
from harness.partitions import LAYOUT
from harness.realistic import Application, Item
from harness.workloads import Request, batches

NAMES = [f"{shape}-{number}" for number in range(4) for shape in realistic.TABLES]
NUMBERS_APART = 1_000_000
STRIDE = 12  # More items than a block of RocksDB holds.

Maker = Callable[[str, int, random.Random], Item]


class Table(Application):
    """Asks for an item of each block before it comes back to the first.

    So a small table is as cold as a large one, if it is larger than the block cache.
    """

    def __init__(self, name: str, items: int, item: Maker = realistic.realistic_item) -> None:
        first = NUMBERS_APART * (2 * NAMES.index(name) + (item is realistic.random_item))
        super().__init__(item, [name], first)
        self.numbers = range(first, first + items)
        self.filling = _filling(name, self.numbers, item)
        stored = sorted(self.numbers, key=lambda number: LAYOUT.key(realistic.key_of(number)))
        blocks = [stored[at : at + STRIDE] for at in range(0, items, STRIDE)]
        self._chance.shuffle(blocks)
        self._order = itertools.cycle(itertools.chain(*zip(*blocks, strict=True)))
        self._in_turn = itertools.cycle([self.write, *READS_PER_WRITE * [self.read]])

    def write_or_read(self) -> Request:
        return next(self._in_turn)()

    def _existing(self) -> int:
        return int(next(self._order))


@functools.cache
def _filling(name: str, numbers: range, item: Maker) -> list[Request]:
    """The batches are kept as text, so that they are made once."""
    chance = random.Random(name)
    made = batches(name, (item(name, number, chance) for number in numbers))
    return [
        (operation, {"RequestItems": orjson.Fragment(orjson.dumps(body["RequestItems"]))})
        for operation, body in made
    ]
