"""Why table files can fill a global index during live writes, and the entries that go into them.

In an index the newest timestamp wins (`feeds/index_entries.py`), but a file replaces whatever lies
under its keys. The promise: a file replaces nothing that is newer than itself, so it neither hides
a later entry nor brings back a removed one.

An entry's key holds its item's key, so only the leader of that item's partition sends it. That
leader fills the index in *rounds*, and sends no changes during one:

1. It takes the timestamp of its newest change. All entries of the round get that timestamp. It
   reads the items afterwards, so they show every change up to there.
2. For each file it asks the index's leader for a ticket (`tickets.py`), and names the `Origin`:
   its own hashes and that timestamp.
3. Only then it makes sure that it still leads the same hashes. So nobody has sent anything newer
   for these items before the ticket was given.
4. From then on the index's leader sees all that arrives. An entry that outdates the origin makes
   the ticket void, as does a ticket for an origin that `overlaps`. Such come from the sender's
   successor, or from the right half of its split. A new leader or a split of the index makes every
   ticket void anyway.

So when the file is proposed, nothing before it in the log is newer. An entry with a greater
timestamp that arrives later follows it in the log, and wins. One with a lesser timestamp either
loses, or is followed by the change that has outdated it, as without files. The cursor has not
passed the round's timestamp, so every later change is still delivered. A round that is repeated
after a crash is just another round.

It would break if the items were read before the timestamp is taken, or if step 3 came before step
2.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import NamedTuple

import orjson

from stator_core.engine.ingestion.item_batches import SizedItem
from stator_core.model.feeds.indexes import projected
from stator_core.model.formats import item_format
from stator_core.model.keys import keys
from stator_core.model.keys.rules import can_be_indexed
from stator_core.model.tables.table import Index, Table
from stator_core.model.values.item import item_size

# Sizes here are of stored items. Each item counts this much extra, for the cost of sending it.
ITEM_BYTES = 1 << 10
SAMPLE_BYTES = 256 << 10
REST_BYTES_MIN = 16 << 20  # Less goes through the log faster than workers start.


class Origin(NamedTuple):
    """The source of a file's entries: the items with hashes [start, end), from `stamp` on."""

    start: int
    end: int
    stamp: int

    def overlaps(self, other: Origin) -> bool:
        return self.start < other.end and other.start < self.end

    def outdated_by(self, item_hash: int, stamp: int) -> bool:
        return stamp > self.stamp and self.start <= item_hash < self.end


def item_hash_of(table: Table, index: Index, entry_key: bytes) -> int:
    """Return the hash of the item that an index entry belongs to. Raises ValueError."""
    return keys.hash_place(table, keys.stored_key_attributes(table, index, entry_key))


def is_worth_files(items: int, size: int, passed: int, left: int) -> bool:
    """Return whether the hashes `left` hold enough to be worth table files.

    The `items` and `size` found in the `passed` hashes are taken as a fair sample.
    """
    seen = size + items * ITEM_BYTES
    return seen >= SAMPLE_BYTES and left > 0 and seen * left >= REST_BYTES_MIN * passed


def entries_of(
    table: Table, index: Index, found: Iterable[tuple[bytes, bytes]]
) -> Iterator[SizedItem]:
    """Yield the entries of stored items in an index without vectors. Raises item_format.Damaged."""
    key_of, schema = keys.layout(table, index).key, index.key_schema
    # The stored size of an item with an indexed vector is not that of its attributes.
    is_same = index.projection.type == "ALL" and not table.vector_indexes
    for key, stored in found:
        payload, size = item_format.payload_and_size(key, stored)
        if can_be_indexed(schema, item := orjson.loads(payload)):
            if not is_same:
                item = projected(table, index, item)
                payload, size = orjson.dumps(item), item_size(item)
            yield key_of(item), payload, size
