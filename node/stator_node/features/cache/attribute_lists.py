"""The attribute lists of DAX's protocol: the control role keeps them, and gateways remember some.

    attribute-list/RANDOM   a record of `records.py`, version 1:
                            {"id": ID, "names": [NAME, ...], "owner": OWNER, "used_day": DAY}

DAY counts from 1970. Gateways report hourly which lists they have used, and forget a list well
before the control role may delete it, so that they give no client the id of a deleted one.

An id follows from the names, and encryption leaves keys readable: so the id is not in the key.
Invariant: a list is durable before a client is given its id to write with. An answer never fails
for its lists: where they cannot be stored, the gateway alone keeps them for the client to ask.
"""

from __future__ import annotations

import asyncio
import logging
import os
from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from itertools import islice
from typing import TYPE_CHECKING, Any, Final

import orjson

from stator_core.engine.scheduling import WorkClass
from stator_core.errors import DynamoDBError, ServiceUnavailable, ValidationException
from stator_core.exposition import Family, by, one
from stator_core.features.cache.dax.attribute_lists import (
    OWNER_MAX,
    POOL_MAX,
    UNUSED_DAYS,
    Amount,
    Lists,
    Lookup,
    Names,
    check_room,
    free_id,
)
from stator_node.engine.storage.records import Record, Records
from stator_node.interfaces import ApiOperation, Caller, Clock, StorageFailed
from stator_node.pending import Tasks, answer_to
from stator_node.roles.archived_records import ArchivedRecords, ByName
from stator_node.scheduler import running_scheduler

if TYPE_CHECKING:
    from stator_node.roles.control import ControlRole

logger = logging.getLogger(__name__)

DEFINE: Final = "DefineAttributeLists"  # from gateways to their supervisor; clients cannot send it
KIND: Final = "attribute-list"
# Owners beside users and roles. What is only read takes no room from any writer.
ADMINISTRATORS, ANSWERS = "administrators", "answers"
# What a gateway keeps of stored lists, and of those that only it can tell a client.
REMEMBERED_MAX: Final = Amount(20_000, 4 * 2**20)
UNSTORED_MAX: Final = Amount(50_000, 8 * 2**20)
ANSWER_SECONDS_MAX: Final = 0.5  # that an answer waits for the control role
PAUSE_SECONDS: Final = 10.0  # until answers ask again, once it was unavailable or had no room
# The archive stores all lists again whenever they have changed, and keeps each copy for weeks.
ARCHIVED_BYTES_PER_SECOND: Final = 4_096
DAY_SECONDS: Final = 86_400
REPORT_SECONDS: Final = 3_600
# A use may be reported this much later, and be the first after as long again.
REMEMBERED_SECONDS: Final = UNUSED_DAYS // 2 * DAY_SECONDS
IDS_AT_ONCE: Final = 500  # are reported, and their records written
NEARLY_FULL: Final = 0.8
_POOL: Final = "all clients together"  # in the place of an owner
AWAY: Final = "A new list of attribute names cannot be looked up while no supervisor answers."


def attach(role: ControlRole) -> None:
    """Add the stored attribute lists to a control role. Raises StorageFailed."""
    stored = StoredLists(Records(role.store, KIND, role.life.storage_failed), role.clock)
    role.internal[DEFINE] = stored.define
    role.add_metrics(stored.families)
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
        self._record_names: dict[int, str] = {}  # by id, as the next two
        self._used_days: dict[int, int] = {}  # A record is told of a later day only by `_renew`.
        self._unused: dict[int, None] = {}  # for `UNUSED_DAYS`, the longest first
        self._day = -1  # of which `_unused` is
        self._warned: set[str] = set()  # the owners of which the log has told on that day
        self._count(records)
        self._archived: ByName = {}
        self._has_changed = True  # since `_archived` was taken
        self._archive_at = clock.monotonic()

    def define(self, body: dict[str, Any], caller: Caller) -> bytes:
        """Return pairs of id and names for all `names`, storing new ones, and for known `ids`.

        `used`, if it is there, has the ids that a gateway has used lately. Raises
        ValidationException, StorageFailed.
        """
        lists, owner = self._lists, body["owner"]
        asked = dict.fromkeys(map(tuple, body["names"]))
        self._begin_day()
        self._note_use([*body["ids"], *(lists.ids[each] for each in asked if each in lists.ids)])
        self._renew(body.get("used", ()))
        if unknown := [names for names in asked if names not in lists.ids]:
            self._make_room(owner, unknown)
            new = _with_ids(unknown, lists)
            self._save({"id": each, "names": list(names), "owner": owner} for each, names in new)
            self._warn_if_nearly_full(owner)
        ids = [*body["ids"], *(lists.ids[names] for names in asked)]
        return orjson.dumps([(each, lists.names[each]) for each in ids if each in lists.names])

    def families(self) -> Iterator[Family]:
        said = "lists of attribute names that are kept for DAX's clients"
        yield Family("stator_dax_attribute_lists", "gauge", said, one(len(self._lists.names)))
        shares = self._shares_in_use()
        by_limit = {"pool": shares.pop(_POOL), "owner": max(shares.values(), default=0.0)}
        said = "the share of a limit that is taken by lists that cannot make room yet"
        yield Family("stator_dax_attribute_lists_fullness", "gauge", said, by("limit", by_limit))

    def archived(self) -> ByName:
        """Return the records to archive. The more lists there are, the later a new one shows."""
        now = self._clock.monotonic()
        if self._has_changed and now >= self._archive_at:
            self._archived, self._has_changed = dict(self._records), False
            self._archive_at = now + self._lists.bytes / ARCHIVED_BYTES_PER_SECOND
        return self._archived

    def restore(self, archived: ByName) -> None:
        self._save(each for each in archived.values() if each["id"] not in self._lists.names)

    def _save(self, records: Iterable[Record]) -> None:
        used = {"used_day": self._today()}
        new = {self._random_bytes(12).hex(): each | used for each in records}
        self._records.save(new)
        self._count(new)
        self._has_changed |= bool(new)

    def _count(self, records: Mapping[str, Record]) -> None:
        for name, record in records.items():
            list_id, names, owner = record["id"], tuple(record["names"]), record["owner"]
            self._lists.add([(list_id, names)])
            self._owned[owner] = self._owned[owner].plus([names])
            self._record_names[list_id] = name
            self._used_days[list_id] = record["used_day"]

    def _record_of(self, list_id: int) -> Record:
        return self._records[self._record_names[list_id]]

    def _today(self) -> int:
        return int(self._clock.now() // DAY_SECONDS)

    def _begin_day(self) -> None:
        if (today := self._today()) != self._day:
            days = self._used_days
            unused = [each for each, day in days.items() if today - day > UNUSED_DAYS]
            self._unused = dict.fromkeys(sorted(unused, key=days.__getitem__))
            self._day, self._warned = today, set()

    def _note_use(self, ids: Iterable[int]) -> None:
        for list_id in ids:
            if list_id in self._used_days:
                self._used_days[list_id] = self._day
                self._unused.pop(list_id, None)

    def _renew(self, used: Sequence[int]) -> None:
        """Store the day of these lists' use."""
        self._note_use(used)
        changes = {
            self._record_names[each]: self._record_of(each) | {"used_day": day}
            for each in used
            if (day := self._used_days.get(each)) and day != self._record_of(each)["used_day"]
        }
        self._records.save(changes)

    def _make_room(self, owner: str, new: Collection[Names]) -> None:
        """Delete as few unused lists as will do, or else none. Raises ValidationException."""
        lists, freed = self._lists, dict[int, str]()
        of_owner, of_pool = self._owned.get(owner, Amount()).plus(new), lists.amount.plus(new)
        # The owner's own go first, because they make room under both limits.
        for list_id in self._unused:
            if not of_owner.exceeds(OWNER_MAX):
                break
            if self._record_of(list_id)["owner"] == owner:
                freed[list_id], names = owner, lists.names[list_id]
                of_owner, of_pool = of_owner.minus(names), of_pool.minus(names)
        for list_id in self._unused:
            if not of_pool.exceeds(POOL_MAX):
                break
            if list_id not in freed:
                freed[list_id] = self._record_of(list_id)["owner"]
                of_pool = of_pool.minus(lists.names[list_id])
        check_room(of_owner, of_pool)
        self._records.save({self._record_names[each]: None for each in freed})
        for list_id, its_owner in freed.items():
            self._owned[its_owner] = self._owned[its_owner].minus(lists.names[list_id])
            lists.remove(list_id)
            del self._record_names[list_id], self._used_days[list_id], self._unused[list_id]

    def _shares_in_use(self) -> dict[str, float]:
        """Return the share of its limit that each owner, and the pool, fills with lists in use."""
        self._begin_day()
        amounts = {**self._owned, _POOL: self._lists.amount}
        for list_id in self._unused:
            for whose in (_POOL, self._record_of(list_id)["owner"]):
                amounts[whose] = amounts[whose].minus(self._lists.names[list_id])
        amounts.pop(ANSWERS, None)  # Answers go on without room.
        return {
            whose: amount.share_of(POOL_MAX if whose == _POOL else OWNER_MAX)
            for whose, amount in amounts.items()
        }

    def _warn_if_nearly_full(self, owner: str) -> None:
        held = {owner: self._owned[owner].share_of(OWNER_MAX)}
        held[_POOL] = self._lists.amount.share_of(POOL_MAX)
        for whose in held.keys() - self._warned - {ANSWERS}:
            if (
                held[whose] >= NEARLY_FULL
                and (share := self._shares_in_use()[whose]) >= NEARLY_FULL
            ):
                self._warned.add(whose)
                logger.warning(
                    "DAX's lists of attribute names take %d%% of the room for %s. When it is full, "
                    "writes with a new list are refused until some have not been used for %d "
                    "days. Keep names that vary inside a map",
                    *(100 * share, whose, UNUSED_DAYS),
                )


class RememberedLists:
    """The attribute lists that a gateway remembers. `define` is the control role's operation."""

    def __init__(self, define: ApiOperation, monotonic: Callable[[], float]) -> None:
        self.known = Lists()
        self.unstored = Lists()  # that answers have named
        self._define = define
        self._monotonic = monotonic
        self._ask_again_at = self._reported_at = monotonic()
        self._used_at: dict[int, float] = {}  # by id: not after its last use before that report
        self._unreported: set[int] = set()
        self._tasks = Tasks()

    def lookup(self, caller: Caller) -> Lookup:
        """Return a lookup for one request or answer.

        Once an hour it also starts a report of use.
        """
        if (now := self._monotonic()) >= self._reported_at + REPORT_SECONDS:
            known = self.known
            self._used_at |= dict.fromkeys(known.used, self._reported_at)
            self._used_at = {
                each: at
                for each, at in self._used_at.items()
                if each in known.names and now - at < REMEMBERED_SECONDS
            }
            self._unreported = self._unreported & known.names.keys() | known.used
            for list_id in known.names.keys() - self._used_at.keys():
                known.remove(list_id)
            known.used, self._reported_at = set(), now
            self._tasks.start(self._report(caller))
        return Lookup(self.known)

    def close(self) -> None:
        self._tasks.cancel()

    async def _report(self, caller: Caller) -> None:
        """Report the ids that were used. What cannot be reported now is reported in an hour."""
        with suppress(DynamoDBError, StorageFailed):
            while used := list(islice(self._unreported, IDS_AT_ONCE)):
                body = {"ids": [], "names": [], "owner": ANSWERS, "used": used}
                await answer_to(self._define(body, caller))
                self._unreported.difference_update(used)
                await running_scheduler().next_slice(WorkClass.HOUSEKEEPING)

    async def complete(self, lookup: Lookup, caller: Caller) -> None:
        """Ask for all that a request misses, at once. Raises DynamoDBError."""
        who = caller.principal
        await self._ask(lookup, caller, ADMINISTRATORS if who is None else who.role_arn or who.arn)

    async def complete_answer(self, lookup: Lookup, caller: Caller) -> bool:
        """Get ids for an answer's missing lists, and return whether they are all stored.

        If they are not, the answer is valid only for the moment.
        """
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
            answer = await answer_to(self._define(body, caller))
        except ValidationException:
            raise
        except DynamoDBError, StorageFailed:  # It is safe to ask again.
            raise ServiceUnavailable(AWAY) from None
        lists = [(list_id, tuple(each)) for list_id, each in orjson.loads(answer)]
        self.known.add(lists)
        self.known.used.update(list_id for list_id, _ in lists)
        self.known.trim(REMEMBERED_MAX)
        lookup.learn(lists)


def _with_ids(wanted: Iterable[Names], *others: Lists) -> list[tuple[int, Names]]:
    """Give each of the wanted lists an id that no other list has."""
    given: dict[int, Names] = {}
    taken = [given, *(each.names for each in others)]
    for names in wanted:
        given[free_id(names, taken)] = names
    return list(given.items())
