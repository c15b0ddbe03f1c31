"""Lets a worker process read an encrypted directory, with secrets that its node sends by a socket.

The worker reads no key file and asks no KMS. A key set that the node has not opened stays closed.
"""

from __future__ import annotations

from dataclasses import dataclass, field

from stator_node.features.encryption.data_keys import DataKeySet
from stator_node.features.encryption.key_files import KeyRecord
from stator_node.features.encryption.key_sets import DataKeySets
from stator_node.features.encryption.key_sources.key_source import KeyRefused
from stator_node.features.encryption.store import EncryptedStore
from stator_node.interfaces import SeekingStore


@dataclass(frozen=True)
class HandedKeys:
    """The secrets that a worker is handed, as a `worker_process.Decrypting`."""

    secrets: dict[int, bytes] = field(repr=False)
    key_records: dict[int, KeyRecord] = field(repr=False)
    refused: dict[int, KeyRefused]

    def __call__(self, view: SeekingStore) -> EncryptedStore:
        """Return a store that decrypts this view. Raises StorageFailed."""
        return EncryptedStore(view, _KeySetsForReading(self))


class _KeySetsForReading(DataKeySets):
    def __init__(self, handed: HandedKeys) -> None:
        self.open = {number: DataKeySet(number, it) for number, it in handed.secrets.items()}
        self.key_records, self.refused = handed.key_records, handed.refused
        self.on_removal = []
