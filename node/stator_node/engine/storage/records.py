"""Stores settings durably next to the catalog, such as alarms and scaling policies.

    KIND/NAME   in the family "meta", in the item format: {"version": 1, "record": JSON}

Invariants: what is in memory is on disk, and a change is synced before it returns, unless
the kind says otherwise. A record that is damaged, or of another version, is logged and passed over.
"""

from __future__ import annotations

import logging
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any

import orjson

from stator_core.model.formats import item_format
from stator_node.interfaces import ItemStore, Operation, StorageFailed

logger = logging.getLogger(__name__)

Record = dict[str, Any]


class Records(Mapping[str, Record]):
    """The records of one kind, by name. Change them by `save` alone, never in place."""

    def __init__(
        self,
        store: ItemStore,
        kind: str,
        storage_failed: Callable[[StorageFailed], None],
        version: int = 1,
        *,
        sync: bool = True,
    ) -> None:
        """`storage_failed` is `TableLifecycle.storage_failed`. Raises StorageFailed."""
        self._store = store
        self._kind = kind
        self._prefix = f"{kind}/".encode()
        self._storage_failed = storage_failed
        self._version = version
        self._sync = sync
        self._records: dict[str, Record] = {}
        for key, stored in store.cursor("meta", self._prefix, f"{kind}0".encode()):
            try:
                members = orjson.loads(item_format.payload_of(key, stored))
                if members["version"] != version:
                    raise ValueError(f"it is of version {members['version']}, not {version}")
                self._records[key[len(self._prefix) :].decode()] = members["record"]
            except (item_format.Damaged, ValueError) as error:
                logger.error("the record %r is passed over: %s", key, error)

    def __getitem__(self, name: str) -> Record:
        return self._records[name]

    def __iter__(self) -> Iterator[str]:
        return iter(self._records)

    def __len__(self) -> int:
        return len(self._records)

    def save(self, changes: Mapping[str, Record | None], along: Sequence[Operation] = ()) -> None:
        """Store the changes and `along` atomically. None removes a record. Raises StorageFailed."""
        if not changes:
            return
        operations = [self._stored(*each) for each in changes.items()]
        try:
            self._store.write([*operations, *along], sync=self._sync)
        except StorageFailed as error:
            self._storage_failed(error)
            raise
        for name, record in changes.items():
            if record is None:
                self._records.pop(name, None)
            else:
                self._records[name] = record

    def inherit(self, former: ItemStore) -> None:
        """Add the records of another store whose names are free. Raises StorageFailed."""
        theirs = Records(former, self._kind, self._storage_failed, self._version)
        self.save({name: record for name, record in theirs.items() if name not in self})

    def _stored(self, name: str, record: Record | None) -> Operation:
        key = self._prefix + name.encode()
        if record is None:
            return "meta", key, None
        payload = orjson.dumps({"version": self._version, "record": record})
        return "meta", key, item_format.encode_record(key, payload)
