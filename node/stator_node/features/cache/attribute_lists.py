"""The attribute lists of DAX's protocol: the control role keeps them, and gateways remember some.

    attribute-list/RANDOM   a record of `records.py`, version 1:
                            {"id": ID, "names": [NAME, ...], "owner": OWNER}

An id follows from the names, and encryption leaves keys readable: so the id is not in the key.
Invariant: a list is durable before a client is given its id to write with. An answer never fails
for its lists: where they cannot be stored, the gateway alone keeps them for the client to ask.
"""

from __future__ import annotations

import asyncio
import os
from collections import defaultdict
from collections.abc import Callable, Iterable
from contextlib import suppress
from typing import TYPE_CHECKING, Any, Final

import orjson

from stator_core.errors import DynamoDBError, ServiceUnavailable, ValidationException
from stator_core.features.cache.dax.attribute_lists import (
    Amount,
    Lists,
    Lookup,
    Names,
    check_room,
    free_id,
)
from stator_node.engine.operations.streams import StreamOperation
from stator_node.engine.storage.records import Record, Records
from stator_node.interfaces import Caller, Clock, StorageFailed
from stator_node.pending import as_pending, wait
from stator_node.roles.archived_records import ArchivedRecords, ByName

if TYPE_CHECKING:
    from stator_node.roles.control import ControlRole

DEFINE: Final = "DefineAttributeLists"  # from gateways to their supervisor; clients cannot send it
KIND: Final = "attribute-list"
# Owners beside users and roles. What is only read takes no room from any writer.
ADMINISTRATORS, ANSWERS = "administrators", "answers"
# What a gateway keeps of stored lists, and of those that only it can tell a client.
REMEMBERED_MAX: Final = Amount(20_000, 4 * 2**20)
UNSTORED_MAX: Final = Amount(50_000, 8 * 2**20)
ANSWER_SECONDS_MAX: Final = 0.5  # that an answer waits for the control role
PAUSE_SECONDS: Final = 10.0  # until answers ask again, once it was away or had no room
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
    def __init__(
        self, records: Records, clock: Clock, random_bytes: Callable[[int], bytes] = os.urandom
    ) -> None:
        self._records = records
        self._clock = clock
        self._random_bytes = random_bytes
        self._lists = Lists()
        self._owned: defaultdict[str, Amount] = defaultdict(Amount)
        self._count(records.values())
        self._archived: ByName = {}
        self._archive_at = clock.monotonic()

    def define(self, body: dict[str, Any], caller: Caller) -> bytes:
        """The pairs of id and names: for each of `names`, and for those of `ids` that exist.

        Raises ValidationException, StorageFailed.
        """
        lists, owner = self._lists, body["owner"]
        asked = dict.fromkeys(map(tuple, body["names"]))
        if unknown := [names for names in asked if names not in lists.ids]:
            check_room(self._owned.get(owner, Amount()).plus(unknown), lists.amount.plus(unknown))
            new = _with_ids(unknown, lists)
            self._save({"id": each, "names": list(names), "owner": owner} for each, names in new)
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
        self._save(each for each in archived.values() if each["id"] not in self._lists.names)

    def _save(self, records: Iterable[Record]) -> None:
        new = {self._random_bytes(12).hex(): each for each in records}
        self._records.save(new)
        self._count(new.values())

    def _count(self, records: Iterable[Record]) -> None:
        for record in records:
            names, owner = tuple(record["names"]), record["owner"]
            self._lists.add([(record["id"], names)])
            self._owned[owner] = self._owned[owner].plus([names])


class RememberedLists:
    """A gateway's. `define` is the control role's operation."""

    def __init__(self, define: StreamOperation, monotonic: Callable[[], float]) -> None:
        self.known = Lists()
        self.unstored = Lists()  # that answers have named
        self._define = define
        self._monotonic = monotonic
        self._ask_again_at = monotonic()

    async def complete(self, lookup: Lookup, caller: Caller) -> None:
        """Ask for all that a request misses, at once. Raises DynamoDBError."""
        who = caller.principal
        await self._ask(lookup, caller, ADMINISTRATORS if who is None else who.role_arn or who.arn)

    async def complete_answer(self, lookup: Lookup, caller: Caller) -> bool:
        """Whether its lists are all stored. If not, the answer is good for the moment only."""
        if self._monotonic() >= self._ask_again_at:
            with suppress(DynamoDBError, TimeoutError):
                async with asyncio.timeout(ANSWER_SECONDS_MAX):
                    await self._ask(lookup, caller, ANSWERS)
                return True
            self._ask_again_at = self._monotonic() + PAUSE_SECONDS
        # They get the ids that they would be stored under.
        lists = _with_ids(lookup.missing_names, self.known, self.unstored)
        self.unstored.add(lists)
        self.unstored.trim(UNSTORED_MAX)
        lookup.learn(lists)
        return False

    async def _ask(self, lookup: Lookup, caller: Caller, owner: str) -> None:
        names = list(lookup.missing_names)
        check_room(Amount().plus(names), Amount())  # The request must fit into a frame.
        body = {"ids": list(lookup.missing_ids), "names": names, "owner": owner}
        try:
            answer = await wait(as_pending(self._define(body, caller)))
        except ValidationException:
            raise
        except (DynamoDBError, StorageFailed):  # It is safe to ask again.
            raise ServiceUnavailable(AWAY) from None
        lists = [(list_id, tuple(each)) for list_id, each in orjson.loads(answer)]
        self.known.add(lists)
        self.known.trim(REMEMBERED_MAX)
        lookup.learn(lists)


def _with_ids(wanted: Iterable[Names], *others: Lists) -> list[tuple[int, Names]]:
    """No id is given to two lists."""
    given: dict[int, Names] = {}
    taken = [given, *(each.names for each in others)]
    for names in wanted:
        given[free_id(names, taken)] = names
    return list(given.items())
