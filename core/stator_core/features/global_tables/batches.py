"""The wire format of a batch of writes for another Region, version 1.

    version u8 | head length u16 | head, JSON | writes
    write   timestamp u64 | region u16 | replaced timestamp u64 | replaced region u16 | digest u64
            | key length u16 | item length u32 | key | item, JSON

Integers are big-endian. A key lacks its table's identifier, which differs by Region. A deletion has
no item. An *offer* has no items at all, and is answered with the numbers of the writes that would
win. All releases of a format level exchange these: the head may get members, and nothing else may
change.
"""

from __future__ import annotations

import struct
from collections.abc import Iterable
from typing import Any, Final, NamedTuple

import orjson
from xxhash import xxh3_64_intdigest

from stator_core.clock import stamp_at
from stator_core.errors import ResourceNotFoundException, ValidationException
from stator_core.features.global_tables.membership.repair_rounds import TOMBSTONE_MILLISECONDS
from stator_core.model.formats.change_format import Version
from stator_core.model.keys.key_format import IDENTIFIER_BYTES, PREFIX_BYTES
from stator_core.model.replicas.time_to_live import History, read_history
from stator_core.model.replicas.versions import NEVER_WRITTEN, is_expiry
from stator_core.model.tables.replication import Replication
from stator_core.model.tables.table import Table

VERSION: Final = 1
WRITES_MAX: Final = 512
STAMP_MAX: Final = 2**63
DELETION: Final = xxh3_64_intdigest(b"")
_HEAD = struct.Struct(">BH")
_WRITE = struct.Struct(">QHQHQHI")


class Head(NamedTuple):
    """The head of a batch.

    The ids are TableIds, so a replica that was removed cannot reach its former peers.
    """

    table: str
    source_region: str
    source_id: str
    target_id: str
    is_offer: bool = False
    forgets_before: int = 0  # of the sender, which tells the age of its data; 0: unknown
    is_copy: bool = False  # part of a new replica's copy
    ttl_version: int = 0  # of the time to live setting that the sender knows
    ttl_history: History = ()  # empty unless the batch has expiries


class Write(NamedTuple):
    """One write in a batch.

    `replaced` is the version that its writer saw. `digest` is the item's, and breaks ties.

    An expiry causes no conflict, so its `replaced` carries the timestamp of the deletion instead.
    """

    key: bytes
    version: Version
    replaced: Version
    digest: int
    item: bytes

    @property
    def expired_at(self) -> int:
        """When time to live deleted the item.

        It is 0 for other writes, and for a tombstone that does not say.
        """
        has_time = self.digest == DELETION and self.replaced > self.version
        return self.replaced[0] if has_time and is_expiry(self.version) else 0


def write_of(key: bytes, version: Version, item: bytes, replaced: Version = NEVER_WRITTEN) -> Write:
    """Return the write of an item for a batch. `key` is the item's stored key."""
    return Write(key[IDENTIFIER_BYTES:], version, replaced, xxh3_64_intdigest(item), item)


def stored_key(table: Table, write: Write) -> bytes:
    return table.identifier.to_bytes(IDENTIFIER_BYTES, "big") + write.key


def encode(head: Head, writes: Iterable[Write]) -> bytes:
    text = orjson.dumps(head._asdict())
    parts = [_HEAD.pack(VERSION, len(text)), text]
    for key, version, replaced, digest, item in writes:
        sent = b"" if head.is_offer else item
        parts += (_WRITE.pack(*version, *replaced, digest, len(key), len(sent)), key, sent)
    return b"".join(parts)


def decode(data: bytes) -> tuple[Head, list[Write]]:
    """Decode a batch into its head and its writes. Raises ValidationException."""
    try:
        return _decode(data)
    except (struct.error, ValueError, KeyError, TypeError) as error:
        raise ValidationException(f"This is no batch of replicated writes: {error}") from None


def head_of(members: Any) -> Head:
    """Parse the JSON members of a head. Raises ValueError, KeyError or TypeError."""
    members = members | {"ttl_history": read_history(members["ttl_history"])}
    head = Head(*(members[name] for name in Head._fields))
    if list(map(type, head)) != [str, str, str, str, bool, int, bool, int, tuple]:
        raise ValueError("a member of its head has the wrong type")
    return head


def _decode(data: bytes) -> tuple[Head, list[Write]]:
    version, head_bytes = _HEAD.unpack_from(data)
    if version != VERSION:
        raise ValueError(f"it has version {version}, and this Region reads {VERSION}")
    at = _HEAD.size + head_bytes
    head = head_of(orjson.loads(data[_HEAD.size : at]))
    writes: list[Write] = []
    while at < len(data):
        stamp, region, old_stamp, old_region, digest, key_bytes, size = _WRITE.unpack_from(data, at)
        item_at = at + _WRITE.size + key_bytes
        at = item_at + size
        key, item = data[item_at - key_bytes : item_at], data[item_at:at]
        if at > len(data) or key_bytes < PREFIX_BYTES - IDENTIFIER_BYTES or stamp > STAMP_MAX:
            raise ValueError(f"write {len(writes) + 1} is damaged")
        if not head.is_offer and xxh3_64_intdigest(item) != digest:
            raise ValueError(f"write {len(writes) + 1} does not match its digest")
        if len(writes) == WRITES_MAX:
            raise ValueError(f"it has more than {WRITES_MAX} writes")
        writes.append(Write(key, (stamp, region), (old_stamp, old_region), digest, item))
    return head, writes


def admitted(
    table: Table | None, head: Head, *, is_empty: bool = False
) -> tuple[Table, Replication]:
    """Return the table and its replication, if it accepts batches from this sender now.

    Raises ResourceNotFoundException otherwise.
    """
    if table is None or table.table_id != head.target_id or table.status.startswith("DELET"):
        raise ResourceNotFoundException("The replica does not exist in this Region")
    if table.replication is not None and table.strong is not None:
        if (head.source_region, head.source_id) != (table.replication.region, table.strong.group):
            raise ResourceNotFoundException("A strong table takes writes from its journal alone")
        return table, table.replication
    peer = table.replication.peer(head.source_region) if table.replication else None
    if table.replication is None or peer is None or peer.table_id != head.source_id:
        raise ResourceNotFoundException("This Region does not know the sender as a replica")
    if is_empty:  # It only asks for a setting, and those travel during a pause and a copy too.
        return table, table.replication
    if peer.is_paused:
        raise ResourceNotFoundException("This Region has paused the link")
    if table.is_being_filled and not head.is_copy:  # A file could replace what it writes.
        raise ResourceNotFoundException("The replica takes changes when its copy has ended")
    oldest = table.replication.forgets_before - stamp_at(TOMBSTONE_MILLISECONDS)
    if 0 < head.forgets_before < oldest:
        raise ResourceNotFoundException("The sender's data is older than the deletions kept here")
    return table, table.replication
