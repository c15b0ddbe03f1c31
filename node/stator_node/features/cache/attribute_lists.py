"""The attribute lists of DAX's protocol: the control role keeps them, and gateways remember some.

    attribute-list/ID   a record of `records.py`, version 1: {"names": [NAME, ...]}

The id is in hexadecimal. Invariant: a list is durable before any gateway hears its id.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Final

import orjson

from stator_core.errors import InternalServerError, ServiceUnavailable
from stator_core.features.cache.dax.attribute_lists import (
    Lists,
    Lookup,
    Names,
    check_room,
    free_id,
    size_of,
)
from stator_node.engine.operations.streams import StreamOperation
from stator_node.engine.storage.records import Records
from stator_node.interfaces import Caller, Clock
from stator_node.pending import as_pending, wait
from stator_node.roles.archived_records import ArchivedRecords, ByName

if TYPE_CHECKING:
    from stator_node.roles.control import ControlRole

DEFINE: Final = "DefineAttributeLists"  # from gateways to their supervisor; clients cannot send it
KIND: Final = "attribute-list"
REMEMBERED_LISTS_MAX: Final = 20_000
REMEMBERED_BYTES_MAX: Final = 4 * 2**20
# The archive stores all lists anew whenever they have changed, and keeps each copy for weeks.
ARCHIVED_BYTES_PER_SECOND: Final = 4_096
AWAY: Final = "A new list of attribute names cannot be looked up while the supervisor is away."


def attach(role: ControlRole) -> None:
    """Raises StorageFailed."""
    stored = StoredLists(Records(role.store, KIND, role.life.storage_failed), role.clock)
    role.internal[DEFINE] = stored.define
    role.archived["attribute-lists"] = ArchivedRecords(
        stored.archived, stored.restore, lambda them: {"attribute lists": len(them)}
    )


class StoredLists:
    def __init__(self, records: Records, clock: Clock) -> None:
        self._records = records
        self._clock = clock
        self._lists = Lists()
        self._lists.add(_lists_of(records))
        self._archived: ByName = {}
        self._archive_at = clock.monotonic()

    def define(self, body: dict[str, Any], caller: Caller) -> bytes:
        """The pairs of id and names: for each of `names`, and for those of `ids` that exist.

        Raises ValidationException, StorageFailed.
        """
        lists, asked = self._lists, dict.fromkeys(map(tuple, body["names"]))
        if unknown := [names for names in asked if names not in lists.ids]:
            check_room(len(lists.names) + len(unknown), lists.bytes + sum(map(size_of, unknown)))
            new: dict[int, Names] = {}
            for names in unknown:
                new[free_id(names, lambda each: each in lists.names or each in new)] = names
            self._save(new)
        ids = [*body["ids"], *(lists.ids[names] for names in asked)]
        return orjson.dumps([(each, lists.names[each]) for each in ids if each in lists.names])

    def archived(self) -> ByName:
        """The more lists there are, the later it shows a new one."""
        now = self._clock.monotonic()
        if len(self._archived) != len(self._records) and now >= self._archive_at:
            self._archived = dict(self._records)
            self._archive_at = now + self._lists.bytes / ARCHIVED_BYTES_PER_SECOND
        return self._archived

    def restore(self, archived: ByName) -> None:
        taken = self._lists.names
        self._save({each: names for each, names in _lists_of(archived) if each not in taken})

    def _save(self, new: dict[int, Names]) -> None:
        self._records.save({f"{each:x}": {"names": list(names)} for each, names in new.items()})
        self._lists.add(new.items())


def _lists_of(records: ByName) -> list[tuple[int, Names]]:
    return [(int(name, 16), tuple(record["names"])) for name, record in records.items()]


class RememberedLists:
    """A gateway's. `define` is the control role's operation."""

    def __init__(self, define: StreamOperation) -> None:
        self.known = Lists()
        self._define = define

    async def complete(self, lookup: Lookup, caller: Caller) -> None:
        """Ask for all that it misses, in one request. Raises DynamoDBError."""
        names = list(lookup.missing_names)
        check_room(len(names), sum(map(size_of, names)))
        body = {"ids": list(lookup.missing_ids), "names": names}
        try:
            answer = await wait(as_pending(self._define(body, caller)))
        except (InternalServerError, ServiceUnavailable):  # It is safe to ask again.
            raise ServiceUnavailable(AWAY) from None
        lists = [(list_id, tuple(each)) for list_id, each in orjson.loads(answer)]
        self.known.add(lists)
        self.known.trim(REMEMBERED_LISTS_MAX, REMEMBERED_BYTES_MAX)
        lookup.learn(lists)
