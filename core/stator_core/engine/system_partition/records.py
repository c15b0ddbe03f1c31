"""The system partition's table, and how the control store's records lie in it. Version 1.

    key     identifier 0 u32 | section u8 | 7 bytes of the name's xxh3_64 | name
    value   the record, in the item format; in the account's section as `pool_key.py` seals it

To everything else these are items, so repair, moves, scrubs and encryption need no special case.
The hashes from TOKENS_START on are the home of client tokens (`transactions/tokens.py`). They are
split off when they get hot, so other partitions than SYSTEM_PARTITION may have this identifier.
Golden bytes in tests/core/engine/system_partition/test_records.py pin the layout.
"""

from __future__ import annotations

from enum import IntEnum
from typing import Final

from xxhash import xxh3_64_digest

from stator_core.engine.partitions.descriptor import WHOLE_SPACE, PartitionDescriptor, new_partition
from stator_core.engine.partitions.state import PartitionState, place_key
from stator_core.model.formats import item_format
from stator_core.model.keys.key_format import HASH_BYTES, IDENTIFIER_BYTES, PREFIX_BYTES
from stator_core.model.tables.table import KeyAttribute, KeySchema, Table

# No table's identifier, and no other partition's id, is below 1.
SYSTEM_IDENTIFIER: Final = 0
SYSTEM_PARTITION: Final = 0
SYSTEM_NAME: Final = "stator:system"  # No client can name it.
TOKENS_START: Final = 1 << 63
TOKENS_NAME: Final = "stator:tokens"  # of their own partitions

ACCOUNT_PREFIX: Final = b"account/"
MINUTES_PREFIXES: Final = (b"past/points/", b"past/series/")

_NAME: Final = KeyAttribute("name", "B")
_TABLE: Final = Table(
    SYSTEM_NAME, SYSTEM_IDENTIFIER, "system", "", KeySchema((_NAME,), ()), (_NAME,), 0.0, "ACTIVE"
)


class Section(IntEnum):
    """Groups the records that are read together. DO NOT REORDER: the numbers are stored."""

    HEAD = 0
    ACCOUNT = 1  # which gateways read too
    RECORDS = 2
    MINUTES = 3  # CloudWatch's: large, so a new leader reads them while it serves


def section_of(name: bytes) -> Section:
    if name.startswith(ACCOUNT_PREFIX):
        return Section.ACCOUNT
    return Section.MINUTES if name.startswith(MINUTES_PREFIXES) else Section.RECORDS


def bounds(section: int) -> tuple[bytes, bytes]:
    """Return [start, end) of a section's stored keys."""
    start, end = (each << 8 * (HASH_BYTES - 1) for each in (section, section + 1))
    return place_key(SYSTEM_IDENTIFIER, start), place_key(SYSTEM_IDENTIFIER, end)


def stored_key(name: bytes, section: Section | None = None) -> bytes:
    start, _ = bounds(section_of(name) if section is None else section)
    return start[: IDENTIFIER_BYTES + 1] + xxh3_64_digest(name)[1:] + name


def name_of(key: bytes) -> bytes:
    return key[PREFIX_BYTES:]


def stored_value(key: bytes, record: bytes) -> bytes:
    """Return a record in the item format. `item_format.payload_of` reads it back."""
    return item_format.encode(key, record, len(record), 0)


def first_state(node_ids: tuple[str, ...]) -> PartitionState:
    """Return the system partition's first state, with a voter on each of these nodes."""
    descriptor = new_partition(
        SYSTEM_PARTITION, SYSTEM_NAME, SYSTEM_IDENTIFIER, WHOLE_SPACE, node_ids
    )
    return state_of(descriptor)


def state_of(descriptor: PartitionDescriptor) -> PartitionState:
    """Return the first state of a partition with the system partition's identifier."""
    return PartitionState(descriptor, _TABLE)
