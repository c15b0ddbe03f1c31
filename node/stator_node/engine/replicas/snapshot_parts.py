"""The messages of a snapshot by files.

    OFFER_SNAPSHOT  leader to replica: `Offer`. Answer: `applied`, if it can follow the log instead
    SNAPSHOT_FILE   replica to source: `FileWanted`. Answer: `FileReady`
    SNAPSHOT_END    replica to source: `at_least`, an index. Answer: `End`
                    With `to_pause` it only asks whether the peer is whole.
    SNAPSHOT_LOG    replica to source: `since` and `until`. Answer: entries, see `encode_entries`
    KEEP_LOG        replica to all its peers: `replica_id`, `since` and `seconds`

All but the entries are JSON, without `secret` and `seal_name` where a directory is plain.
Decoding them raises KeyError, TypeError or ValueError.
"""

from __future__ import annotations

import struct
from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import Final

from xxhash import xxh3_64_digest

from stator_core.engine.partitions import state as partition_state
from stator_core.engine.partitions.received import ranges_from_json, ranges_to_json
from stator_core.engine.partitions.state import OwnedRange, PartitionState
from stator_core.json_types import Members
from stator_core.model.formats import log_format
from stator_core.raft.messages import SnapshotMetadata
from stator_node.engine.replicas.file_transport import OfferedFile
from stator_node.engine.storage.staged_files.staging import TableFile

LOG_IS_GONE: Final = "its log no longer reaches back to what has arrived"
IS_BUSY: Final = "it is busy with other snapshots"
_LENGTH: Final = struct.Struct(">I")
_CHECKSUM_BYTES: Final = 8


@dataclass(frozen=True, slots=True)
class Offer:
    """`state` is the partition's at the index `until`. The leader's log begins at `first`."""

    leader: str
    replica_id: int
    state: PartitionState
    until: int
    first: int
    size_bytes: int
    secret: str = field(default="", repr=False)  # see `encryption/first_secrets.py`
    has_second_copy: bool = False  # A voter besides the leader and this replica is whole.

    def to_json(self) -> Members:
        return {
            "leader": self.leader,
            "replica_id": self.replica_id,
            "state": partition_state.to_json(self.state).decode(),
            "numbers": [self.until, self.first, self.size_bytes],
            "has_second_copy": self.has_second_copy,
        } | _if_set("secret", self.secret)

    @classmethod
    def from_json(cls, members: Members) -> Offer:
        state = partition_state.from_json(members["state"].encode())
        until, first, size = map(int, members["numbers"])
        more = str(members.get("secret", "")), bool(members["has_second_copy"])
        return cls(members["leader"], members["replica_id"], state, until, first, size, *more)


@dataclass(frozen=True, slots=True)
class FileWanted:
    """Asks for a file of the first keys in `rest`, as of the log index `since` or later."""

    replica_id: int
    since: int
    rest: tuple[OwnedRange, ...]
    bytes_max: int
    is_sealed: bool  # whether the asker's directory is encrypted
    seal_name: str = ""  # of the asker's staging area

    def suits(self, seal_name: str) -> bool:
        """Return whether the asker can ingest the table files of a staging area with this seal."""
        return (self.is_sealed, self.seal_name) == (bool(seal_name), seal_name)

    def to_json(self) -> Members:
        numbers = [self.replica_id, self.since, self.bytes_max]
        members = {"numbers": numbers, "rest": ranges_to_json(self.rest), "sealed": self.is_sealed}
        return members | _if_set("seal_name", self.seal_name)

    @classmethod
    def from_json(cls, members: Members) -> FileWanted:
        replica_id, since, bytes_max = map(int, members["numbers"])
        rest, seal_name = ranges_from_json(members["rest"]), str(members.get("seal_name", ""))
        return cls(replica_id, since, rest, bytes_max, bool(members["sealed"]), seal_name)


@dataclass(frozen=True, slots=True)
class FileReady:
    """A file read at index `newest` or earlier, and the ranges left. Without a file none are.

    With a `key` it is an entry file (`entry_files.py`), and else a table file of `seal_name`.
    """

    rest: tuple[OwnedRange, ...]
    newest: int
    entry_bytes: int = 0
    file: TableFile | None = None
    token: str = ""
    key: bytes = field(default=b"", repr=False)
    seal_name: str = ""

    @property
    def offered(self) -> OfferedFile:
        return OfferedFile(self.token, 0 if self.file is None else self.file.size_bytes)

    def to_json(self) -> Members:
        file = self.file
        return {
            "rest": ranges_to_json(self.rest),
            "numbers": [self.newest, self.entry_bytes],
            "file": file
            and [file.family, file.first_key.hex(), file.last_key.hex(), file.size_bytes],
            "token": self.token,
            "key": self.key.hex(),
        } | _if_set("seal_name", self.seal_name)

    @classmethod
    def from_json(cls, members: Members, name: str) -> FileReady:
        """`name` is what the file will be called here."""
        file, (newest, entry_bytes) = None, map(int, members["numbers"])
        if members["file"] is not None:
            family, first, last, size = members["file"]
            file = TableFile(name, family, bytes.fromhex(first), bytes.fromhex(last), int(size))
        rest, key = ranges_from_json(members["rest"]), bytes.fromhex(members["key"])
        seal_name = str(members.get("seal_name", ""))
        return cls(rest, newest, entry_bytes, file, members["token"], key, seal_name)


@dataclass(frozen=True, slots=True)
class End:
    """The partition at the index that the snapshot will stand for. See `take_over`."""

    state: PartitionState
    snapshot: SnapshotMetadata
    timestamp: int

    def to_json(self) -> Members:
        return {
            "state": partition_state.to_json(self.state).decode(),
            "configuration": log_format.configuration_members(self.snapshot.configuration),
            "numbers": [self.snapshot.index, self.snapshot.term, self.timestamp],
        }

    @classmethod
    def from_json(cls, members: Members) -> End:
        index, term, timestamp = map(int, members["numbers"])
        configuration = log_format.configuration_of(members["configuration"])
        state = partition_state.from_json(members["state"].encode())
        return cls(state, SnapshotMetadata(index, term, configuration), timestamp)


def _if_set(name: str, text: str) -> Members:
    return {name: text} if text else {}


def with_checksum(content: bytes) -> bytes:
    """Put the content's XXH3 before it, as in every answer of a source."""
    return xxh3_64_digest(content) + content


def without_checksum(body: bytes) -> bytes:
    content = body[_CHECKSUM_BYTES:]
    if not body.startswith(xxh3_64_digest(content)):
        raise ValueError("an answer has arrived damaged")
    return content


def encode_entries(entries: Sequence[bytes]) -> bytes:
    """Encode each entry's data after its length as u32. Raft's own entries are sent empty."""
    return b"".join([part for each in entries for part in (_LENGTH.pack(len(each)), each)])


def decode_entries(content: bytes) -> list[bytes]:
    entries, end = [], 0
    while end < len(content):
        start = end + _LENGTH.size
        end = start + int.from_bytes(content[end:start], "big")
        entries.append(content[start:end])
    return entries
