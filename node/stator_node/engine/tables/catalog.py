"""The catalog: the descriptors of all tables, kept in the family "meta" of the item store.

    table/NAME           the descriptor as JSON (`table.to_json`), in the item format
    deleted/IDENTIFIER   the same of a deleted table of which anything is left (`tables/deleted.py`)
    identifiers          the next table or index identifier, 8 bytes
    revisions            the last revision that a descriptor got, 8 bytes

`lifecycle.py` writes descriptors, and every request reads them from memory. Invariants: what is in
memory is on disk; no identifier or revision is ever given twice, not even after a crash.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Protocol

import orjson

from stator_core.engine.system_partition import catalog_changes
from stator_core.errors import ResourceNotFoundException
from stator_core.model.feeds.deleted_tables import names_with_policies
from stator_core.model.formats import item_format
from stator_core.model.keys.key_format import successor
from stator_core.model.tables import table
from stator_core.model.tables.status import not_found
from stator_core.model.tables.table import Table
from stator_node.engine.commit.storage_errors import inaccessible
from stator_node.engine.tables.keys import MissingKeys
from stator_node.interfaces import ItemStore, Operation

TABLE_PREFIX = catalog_changes.NAMED_PREFIX
DELETED_PREFIX = catalog_changes.DELETED_PREFIX
IDENTIFIERS_KEY = b"identifiers"
REVISIONS_KEY = catalog_changes.REVISIONS_NAME
FIRST_IDENTIFIER = 1

# Data operations serve a table in these states (AWS: TableStatus).
SERVING = frozenset(("ACTIVE", "UPDATING"))


def descriptor_in(key: bytes, stored: bytes) -> Table:
    """Return the table that a record describes. Raises item_format.Damaged, ValueError."""
    try:
        return table.from_json(orjson.loads(item_format.payload_of(key, stored)))
    except (AttributeError, KeyError, TypeError) as error:
        raise ValueError(f"no table descriptor: {error!r}") from None


def read_descriptors(
    store: ItemStore, prefix: bytes = TABLE_PREFIX
) -> Iterator[tuple[str, Table | item_format.Damaged | ValueError]]:
    """Yield each stored table's name, with its descriptor or the error of reading it."""
    for key, stored in store.cursor("meta", prefix, successor(prefix)):
        name = key[len(prefix) :].decode("utf-8", "replace")
        try:
            yield name, descriptor_in(key, stored)
        except (item_format.Damaged, ValueError) as error:
            yield name, error


class Feeds(Protocol):
    """Stores more in a descriptor's batch. In one process this is `LocalStreams`."""

    def described(self, descriptor: Table) -> tuple[list[Operation], Callable[[], None]]:
        """Return what to store with a descriptor, and what to call afterwards."""

    def has_feed(self, descriptor: Table) -> bool: ...


class Catalog:
    """All tables by name. One per process."""

    def __init__(self, store: ItemStore) -> None:
        """Read the catalog. Raises ValueError or item_format.Damaged where it cannot be trusted."""
        self._store = store
        self.feeds: Feeds | None = None
        self.tables: dict[str, Table] = {}
        self.deleted: dict[int, Table] = {}  # by identifier
        self.on_deleted: Callable[[Table], None] = lambda _: None  # at each new state of one
        self.on_changed: Callable[[], None] = lambda: None  # at each change of `tables`
        self.missing_keys = MissingKeys()
        self.keys_away: set[str] = set()  # by name; `encryption/table_keys.py` keeps it
        self._serving: dict[str, Table] = {}
        self.with_policies: set[str] = set()  # the names of tables that have resource policies
        self.unconfirmed: frozenset[str] = frozenset()  # Only a gateway's view has any.
        for _, descriptor in read_descriptors(store):
            if not isinstance(descriptor, Table):
                raise descriptor
            self._remember(descriptor)
        for _, descriptor in read_descriptors(store, DELETED_PREFIX):
            if not isinstance(descriptor, Table):
                raise descriptor
            self.deleted[descriptor.identifier] = descriptor
        self.with_policies |= names_with_policies((), self.deleted.values())
        stored_next = store.get_from("meta", IDENTIFIERS_KEY)
        self._next = FIRST_IDENTIFIER if stored_next is None else int.from_bytes(stored_next, "big")
        # The last one that was given.
        self.revision = int.from_bytes(store.get_from("meta", REVISIONS_KEY) or b"", "big")
        for descriptor in (*self.tables.values(), *self.deleted.values()):
            self._pass_identifiers(descriptor)
            self.revision = max(self.revision, descriptor.revision)
        # Where a successor would go on. `_next` is ahead of it after a change that was refused.
        self.next_identifier = self._next

    def _pass_identifiers(self, descriptor: Table) -> None:
        """Raise the next identifier above this table's: keys of two tables must never mix."""
        used = descriptor.identifier, *(index.identifier for index in descriptor.indexes)
        self._next = max(self._next, *(identifier + 1 for identifier in used))

    def serving(self, name: str) -> Table:
        """Return the table with this name or ARN, if it serves item operations.

        Raises ResourceNotFoundException, also for a table being created or withdrawn, and what
        `check_key` raises.
        """
        found = self._serving.get(name)
        if found is None:
            found = self._serving.get(name.rpartition("/")[2])
            if found is None or found.arn != name:
                raise ResourceNotFoundException("Requested resource not found")
        if self.keys_away:
            self.check_key(found)
        return found

    def check_catalog(self) -> None:
        """Do nothing: unlike a gateway's view, a catalog knows all its tables."""

    def lacks_key(self, descriptor: Table) -> bool:
        return (descriptor.key_name or "") in self.keys_away

    def check_key(self, descriptor: Table) -> None:
        """Raise ValidationException while the table's encryption key is unavailable."""
        if self.lacks_key(descriptor):
            raise inaccessible(descriptor)

    def visible(self, name: str) -> Table | None:
        found = self.tables.get(name)
        return None if found is None or found.is_witness else found

    def selected(self, name: str | None) -> list[Table]:
        """Return the visible table of this name, or all. Raises ResourceNotFoundException."""
        if name is None:
            return [each for each in self.tables.values() if not each.is_witness]
        if (found := self.visible(name)) is None:
            raise not_found(name)
        return [found]

    def kept(self) -> list[Table]:
        """Return the deleted tables that can be undeleted."""
        return [each for each in self.deleted.values() if each.is_kept]

    def identifiers(self) -> Iterator[int]:
        """Fresh identifiers, durable once the `save` that uses them returns."""
        while True:
            identifier = self._next
            self._next += 1
            yield identifier

    def save(self, descriptor: Table) -> Table:
        """Make a descriptor durable and current, and return it with its new revision.

        Raises StorageFailed.

        The sync blocks the event loop: table operations are rare, and this keeps them in order.
        """
        self._pass_identifiers(descriptor)
        descriptor = self._revised(descriptor)
        operations: list[Operation] = [
            descriptor_operation(TABLE_PREFIX + descriptor.name.encode(), descriptor),
            ("meta", IDENTIFIERS_KEY, self._next.to_bytes(8, "big")),
        ]
        if descriptor.identifier in self.deleted:  # It is undeleted.
            operations.append(("meta", deleted_key(descriptor), None))
        self._write(operations, descriptor)
        if (kept := self.deleted.get(descriptor.identifier)) is not None:
            self.forget_deleted(kept)
        self.next_identifier = self._next
        self._remember(descriptor)
        return descriptor

    def withdraw(self, name: str) -> None:
        """Stop serving a table in DELETING, which is about to give up its name."""
        self._serving.pop(name, None)

    def save_deleted(self, descriptor: Table) -> Table:
        """Like `save`, for a deleted table. It frees the name."""
        descriptor = self._revised(descriptor)
        operations = [descriptor_operation(deleted_key(descriptor), descriptor)]
        named = self.tables.get(descriptor.name)
        is_named = named is not None and named.identifier == descriptor.identifier
        if is_named:
            operations.append(("meta", TABLE_PREFIX + descriptor.name.encode(), None))
        self._write(operations, descriptor)
        self.note_deleted(descriptor)
        if is_named:
            self._forget(descriptor.name)
        return descriptor

    def hand_over(self, copy: Table, source: Table | None) -> None:
        """In one write, save a filled table as `copy`, under another name or as a kept table.

        `source` is a table that becomes a kept one in the same write. Raises StorageFailed.
        """
        saved = [self._revised(descriptor) for descriptor in (source, copy) if descriptor]
        identifiers = {descriptor.identifier for descriptor in saved}
        freed = [name for name, named in self.tables.items() if named.identifier in identifiers]
        records: dict[bytes, Operation] = {
            key: ("meta", key, None) for key in (TABLE_PREFIX + name.encode() for name in freed)
        }
        for descriptor in saved:
            named_key = TABLE_PREFIX + descriptor.name.encode()
            key = deleted_key(descriptor) if descriptor.is_kept else named_key
            records[key] = descriptor_operation(key, descriptor)
        self._write(list(records.values()), saved[-1])
        for descriptor in saved:
            (self.note_deleted if descriptor.is_kept else self._remember)(descriptor)
        for name in freed:
            if copy.is_kept or name != copy.name:
                self._forget(name)

    def remove_deleted(self, descriptor: Table) -> None:
        """Forget a deleted table once nothing of it is left. Raises StorageFailed."""
        self._store.write([("meta", deleted_key(descriptor), None)], sync=True)
        self.forget_deleted(descriptor)

    def note_deleted(self, descriptor: Table) -> None:
        """Remember a deleted table that is stored already."""
        self.deleted[descriptor.identifier] = descriptor
        self.with_policies |= names_with_policies((), [descriptor])
        self.on_deleted(descriptor)

    def forget_deleted(self, descriptor: Table) -> None:
        self.deleted.pop(descriptor.identifier, None)
        self._note_policies(descriptor.name)

    @staticmethod
    def is_begun(store: ItemStore) -> bool:
        """Return whether there is a catalog in a store, or was once."""
        return store.get_from("meta", IDENTIFIERS_KEY) is not None

    def _revised(self, descriptor: Table) -> Table:
        """A write that fails keeps its revision too, because it may have reached the disk."""
        self.revision += 1
        return descriptor.changed(revision=self.revision)

    def _write(self, operations: list[Operation], descriptor: Table) -> None:
        operations = [*operations, revisions_operation(descriptor.revision)]
        if self.feeds is None:
            self._store.write(operations, sync=True)
        else:
            beside, stored = self.feeds.described(descriptor)
            self._store.write([*operations, *beside], sync=True)
            stored()

    def _forget(self, name: str) -> None:
        del self.tables[name]
        self._note_policies(name)
        self._serving.pop(name, None)
        self.on_changed()

    def _note_policies(self, name: str) -> None:
        if name in self.tables and self.tables[name].policies:
            self.with_policies.add(name)
        elif name in self.with_policies:
            self.with_policies -= {name} - names_with_policies((), self.deleted.values())

    def _remember(self, descriptor: Table) -> None:
        self.tables[descriptor.name] = descriptor
        self._note_policies(descriptor.name)
        # A table found in DELETING at the start is not served, since it may have been withdrawn.
        goes_on = descriptor.status == "DELETING" and descriptor.name in self._serving
        if descriptor.is_served or goes_on:
            self._serving[descriptor.name] = descriptor
        else:
            self._serving.pop(descriptor.name, None)
        self.on_changed()


def descriptor_operation(key: bytes, descriptor: Table) -> Operation:
    payload = orjson.dumps(table.to_json(descriptor))
    return "meta", key, item_format.encode_record(key, payload)


def revisions_operation(last: int) -> Operation:
    return "meta", REVISIONS_KEY, last.to_bytes(8, "big")


def deleted_key(descriptor: Table) -> bytes:
    return DELETED_PREFIX + str(descriptor.identifier).encode()
