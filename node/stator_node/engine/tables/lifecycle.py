"""The table lifecycle: executes table operations and drives tables through their states.

An operation stores its change in the catalog and answers; `describing.py` has those that change
nothing. A task for each table then has `TableWork` do what its state asks for: activate it, fill or
remove an index, or delete it. After a crash, `resume` finds unfinished work by the stored states.
Invariants: a state is shown only after it is durable; only `drop` takes a table into DELETING,
and only `purge` lets its items go.

The waiters of AWS's SDKs sleep for 20 seconds when their first DescribeTable finds a transitional
state. So a DescribeTable waits for a state that is about to end.
"""

from __future__ import annotations

import asyncio
import itertools
import logging
from collections.abc import Callable, Coroutine, Iterator, Mapping
from dataclasses import dataclass, replace
from functools import partial
from typing import Any

import orjson

from stator_core.errors import LimitExceededException
from stator_core.evidence import NoEvidence
from stator_core.features.capacity.strict import change_limits, quotas
from stator_core.features.capacity.strict.rules import EASY, Rules
from stator_core.limits import CONTROL_PLANE_OPERATIONS_MAX, TABLES_MAX
from stator_core.model.evidence.indexes import (
    IndexDeletionRequested,
    dropped_indexes,
    index_deletion_requested,
)
from stator_core.model.evidence.purges import NoPeriod, PurgeEvidence, PurgeRequested, no_period
from stator_core.model.evidence.tables import (
    DropEvidence,
    Requester,
    deletion_of,
    deletion_requested,
    table_dropped,
)
from stator_core.model.feeds.stream_shards import with_form_of_ids
from stator_core.model.tables import status as table_status
from stator_core.model.tables.deleted import table_deleted, table_purged
from stator_core.model.tables.deletion import Cause
from stator_core.model.tables.description import TableStatistics
from stator_core.model.tables.table import ResourcePolicy, Table
from stator_core.requests.tables import (
    create_table,
    delete_table,
    describe_table,
    resource_policies,
    tags,
    time_to_live,
    update_table,
)
from stator_core.requests.tables.index_updates import DeleteIndex
from stator_node import machine, periodic
from stator_node.engine.tables import no_regions
from stator_node.engine.tables.catalog import FIRST_IDENTIFIER, Catalog
from stator_node.engine.tables.deletion_log import DeletionLog
from stator_node.engine.tables.describing import READS, TableReading
from stator_node.engine.tables.keys import Keys
from stator_node.engine.tables.stale_counts import StaleCounts
from stator_node.engine.tables.work import TableWork
from stator_node.interfaces import ApiOperation, Caller, Clock, ObjectCaller, StorageFailed
from stator_node.pending import Pending, Tasks, as_pending, doubling_pauses

logger = logging.getLogger(__name__)
RETRY_SECONDS = 1.0
# DescribeTable waits from this long before a table's delay is over until this long after. A user
# who has set a longer delay wants to see the states, and a stuck table is described at once.
SETTLING_SECONDS_BEFORE = 0.1
SETTLING_SECONDS_AFTER = 4.0
LOOK_SECONDS = 0.01
COLLECT_SECONDS_MIN, COLLECT_SECONDS_MAX = 0.05, 2.0  # between two looks at a table that is due
NO_LAST_BACKUP = (
    "its last backup is not whole yet, which needs the object store and the table's key;"
    " `stator archive status` says more, and `stator purge` does without it"
)

CHANGES = (
    "CreateTable",
    "UpdateTable",
    "DeleteTable",
    "TagResource",
    "UntagResource",
    "UpdateTimeToLive",
    "PutResourcePolicy",
    "DeleteResourcePolicy",
)
WITH_WORK = ("CreateTable", "UpdateTable", "DeleteTable")  # the others are done when they answer
OPERATIONS = (*CHANGES, *READS, *no_regions.OPERATIONS)


@dataclass(frozen=True, slots=True)
class Change:
    """A table before and after an operation, and the answer. Nothing of it is durable yet."""

    before: Table | None
    after: Table
    answer: bytes
    evidence: DropEvidence | IndexDeletionRequested | None = None  # for what it deletes


Preparing = Callable[[dict[str, Any], Caller, Iterator[int]], Change]


class TableLifecycle:
    """Executes table operations and the work that follows from them."""

    def __init__(
        self,
        catalog: Catalog,
        work: TableWork,
        clock: Clock,
        *,
        delay_seconds: float,
        account: str,
        rules: Rules = EASY,
    ) -> None:
        """`delay_seconds` is the least time for which a table stays in a transitional state."""
        self._catalog = catalog
        self._work = work
        self._clock = clock
        self._delay_seconds = delay_seconds
        self.account = account
        self.rules = rules
        # The caller that repeats another Region's changes here. `rules` do not apply to it.
        self.follower: Caller | None = None
        self.keys = Keys()
        self.deletions = DeletionLog()
        self._counts = work.statistics
        if rules.count_seconds:
            old = StaleCounts(catalog.tables, work.statistics, clock, rules.count_seconds)
            self._counts = old.of
        self._reading = TableReading(lambda: catalog.tables, self.shown, clock, account)
        self._tasks: dict[str, asyncio.Task[None]] = {}
        self._answers = Tasks()  # that wait for a table's state
        self._due: dict[str, float] = {}  # when the delay of a table's change ends: loop time
        self._collections = Tasks()  # of the kept tables with a period of 0
        # Each is called just before a table gives up its name. They raise StorageFailed.
        self.before_deletion: list[Callable[[Table], None]] = []
        # Adapts a change to a global table. Raises DynamoDBError.
        self.amend: Callable[[Change, Caller], Change] = lambda change, _: change
        # Adds to a new table what no request can say, such as whose dead letters it is for.
        self.mark_new: Callable[[Table, Caller], Table] = lambda table, _: table
        # Raises DynamoDBError while the cluster cannot hold a vector index.
        self.check_vectors: Callable[[], None] = lambda: None
        # Raises DynamoDBError if there is no room for this new table, or for another index of it.
        self.check_growth: Callable[[Table], None] = lambda _: None
        # Raises DynamoDBError while this caller may not make this table.
        self.check_creation: Callable[[Table, Caller], None] = lambda _table, _caller: None
        self.owner_of_new: Callable[[str], str | None] = lambda _: None  # by the table's name
        # By its name, and the owner of its source in the other Region.
        self.owner_of_replica: Callable[[str, str | None], str | None] = lambda _name, _owner: None
        self.kept_seconds: Callable[[Cause], int] = lambda _: 0
        self.awaits_partitions: Callable[[Table], bool] = lambda _: False  # as a new table may
        # Whether a name in a policy has another holder now.
        self.is_outdated: Callable[[ResourcePolicy], bool] = lambda _: False
        self.statistics = work.statistics
        self.awaited_partitions = work.awaited_partitions
        self.storage_failed = work.storage_failed

    def operations(self) -> dict[str, ApiOperation]:
        """Return the operations by DynamoDB's names."""

        return {
            **{name: partial(self.carry_out, name) for name in CHANGES},
            **{name: partial(no_regions.answer, name) for name in no_regions.OPERATIONS},
            **self._reading.operations(),
            "DescribeTable": self._describe,
        }

    def answered_when_done(self, others: Mapping[str, ApiOperation]) -> dict[str, ApiOperation]:
        """Return the `WITH_WORK` operations, changed to answer only when their work is done.

        This serves clients that do not wait for ACTIVE, and is off if there is a delay. The answer
        still shows the transitional state, and waits for at most `SETTLING_SECONDS_AFTER`.
        `others` replace this class's own operations, as those of global tables do.
        """
        if self._delay_seconds:
            return {}
        operations = {**self.operations(), **others}

        async def held_back(answer: Pending[bytes]) -> bytes:
            now = asyncio.get_running_loop().time
            deadline = now() + SETTLING_SECONDS_AFTER  # A gateway's patience counts from here too.
            content = await answer
            name = orjson.loads(content)["TableDescription"]["TableName"]
            if (work := self._tasks.get(name)) is not None:
                await asyncio.wait([work], timeout=max(0.0, deadline - now()))
            return content

        def held(operation: ApiOperation) -> ApiOperation:
            return lambda body, caller: self._answers.start(
                held_back(as_pending(operation(body, caller)))
            )

        return {name: held(operations[name]) for name in WITH_WORK}

    def new_table(self, body: dict[str, Any], caller: Caller) -> Table:
        """Return the table of a CreateTable, for the caller to `save`. Raises DynamoDBError."""
        table = self._possible(self._creation(body, caller, self._catalog.identifiers())).after
        self.keys.provide(table)
        return table

    def check_new(self, table: Table, caller: Caller) -> None:
        """Raise what a CreateTable of this table would for the limits and quotas."""
        self._check_room()
        self.check_creation(table, caller)
        self.check_growth(table)
        self._within_quotas(self._possible(Change(None, table, b"")), caller)

    def prepare(self, operation: str, body: dict[str, Any], caller: Caller) -> Change:
        """Return what one of `CHANGES` would do now, without storing it or using identifiers.

        Raises DynamoDBError where it would be refused.
        """
        return self._change(operation, body, caller, itertools.count(FIRST_IDENTIFIER))

    def carry_out(self, operation: str, body: dict[str, Any], caller: Caller) -> bytes:
        """Execute one of `CHANGES`, and return its answer. Raises DynamoDBError, StorageFailed."""
        change = self._change(operation, body, caller, self._catalog.identifiers())
        if "SSESpecification" in body:
            self.keys.provide(change.after)
        if isinstance(change.evidence, IndexDeletionRequested):
            self.drop_indexes(change.after, change.evidence)
        elif change.evidence is not None and change.after.status == "DELETING":
            self.drop(change.after, change.evidence)
        else:
            self.save(change.after)
        return change.answer

    def resume(self) -> None:
        """Resume the work that the stored states ask for, after a start."""
        for name in list(self._catalog.tables):
            self._work_on(name)
        for table in list(self._catalog.deleted.values()):
            if not table.is_kept:
                self._work.purge(table)
            elif no_period(table):
                self._collections.start(self._collect_soon(table))

    def delayed(self) -> list[Table]:
        """Return the new, empty tables whose delay is far from over. They must not serve yet."""
        soon = asyncio.get_running_loop().time() + SETTLING_SECONDS_BEFORE
        waiting = (self._catalog.tables.get(name) for name, due in self._due.items() if due > soon)
        return [
            table
            for table in filter(None, waiting)
            if table.status == "CREATING" and table.fill is None and not table.undeletions
        ]

    def drop(self, table: Table, evidence: DropEvidence) -> None:
        """Begin to delete a table. Raises ValidationException if it is protected, StorageFailed."""
        present = self._catalog.tables[table.name]
        if present.status == "DELETING":
            return
        dropped = table_dropped(present, table, evidence)
        now, seconds = self._clock.now(), self.kept_seconds(evidence.cause)
        dropped = dropped.changed(deletion=deletion_of(present, evidence, now, seconds))
        self.deletions.of_table("TableDropped", table, evidence)
        outdated = self._tasks.get(table.name)
        self._store(dropped)
        if outdated is not None:  # The deletion waits for no other change.
            self._tasks.pop(table.name).cancel()
            self._work_on(table.name)

    def drop_indexes(self, table: Table, evidence: IndexDeletionRequested) -> None:
        """Save a change that begins to delete indexes. Raises StorageFailed."""
        self._check_drops_only(table, evidence.index_names)
        for name in sorted(evidence.index_names):
            self.deletions.of_table("IndexDropped", table, evidence, IndexName=name)
        self._store(table)

    def hand_over(self, copy: Table, source: Table | None) -> None:
        """See `Catalog.hand_over`. Raises ResourceInUseException, StorageFailed."""
        holder = self._catalog.tables.get(copy.name)
        if not copy.is_kept and (
            source is None or holder is None or holder.table_id != source.table_id
        ):
            table_status.check_absent(holder)
        named = None if source is None else self._catalog.tables.get(source.name)
        if source is not None and named is not None and named.identifier == source.identifier:
            if (task := self._tasks.pop(source.name, None)) is not None:
                del self._due[source.name]
                task.cancel()
            self._announce_deletion(source)
        self._catalog.hand_over(with_form_of_ids(copy, None), source)

    def why_not_collected(self, kept: Table) -> str | None:
        """Say what keeps a kept table's items, apart from its period. None: nothing does."""
        last_backup = None if kept.archive_timeline is None else NO_LAST_BACKUP
        return self.awaited_partitions(kept) or last_backup

    def purge(self, kept: Table, evidence: PurgeEvidence) -> None:
        """Collect a table, whose items and indexes then go for good. Raises StorageFailed.

        Only a person's request does without the partitions' word and the last backup. It may also
        be for a table that is stuck in DELETING.
        """
        named = self._catalog.tables.get(kept.name)
        if named is not None and named.identifier == kept.identifier and named.is_kept:
            present = table_deleted(evidence.checked(named))
        else:
            named, present = None, evidence.checked(self._catalog.deleted.get(kept.identifier))
        if not present.is_kept:
            return
        if not isinstance(evidence, PurgeRequested) and (why := self.why_not_collected(present)):
            raise NoEvidence(f"table {present.name} cannot be collected: {why}")
        if named is not None:
            self._announce_deletion(named)
        if not isinstance(evidence, NoPeriod):  # The event of its deletion has said all.
            self.deletions.of_table("TablePurged", present, evidence)
        collected = self._catalog.save_deleted(table_purged(present))
        if named is not None and (task := self._tasks.pop(named.name, None)) is not None:
            del self._due[named.name]
            if task is not asyncio.current_task():
                task.cancel()
        self._work.purge(collected)

    async def stop(self) -> None:
        """Cancel the work under way. The stored states say where to resume."""
        self._collections.cancel()
        tasks = list(self._tasks.values())
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)

    # Operations.

    def _change(
        self, operation: str, body: dict[str, Any], caller: Caller, identifiers: Iterator[int]
    ) -> Change:
        preparing: dict[str, Preparing] = {
            "CreateTable": self._creation,
            "UpdateTable": self._update,
            "DeleteTable": self._deletion,
            "TagResource": self._tagging,
            "UntagResource": self._untagging,
            "UpdateTimeToLive": self._time_to_live,
            "PutResourcePolicy": self._policy_put,
            "DeleteResourcePolicy": self._policy_deletion,
        }

        change = self._possible(preparing[operation](body, caller, identifiers))
        grows = change.before is None or len(change.after.indexes) > len(change.before.indexes)
        if grows and caller is not self.follower:
            self.check_growth(change.after)
        return self.amend(self._within_quotas(change, caller), caller)

    def _possible(self, change: Change) -> Change:
        if change.after.vector_indexes and not (change.before and change.before.vector_indexes):
            self.check_vectors()
        return change

    def shown(self, table: Table) -> TableStatistics:
        """Return what a description shows beyond the descriptor."""
        since, warming = self.keys.away_since(table), self._work.warming(table)
        counted, encrypted = self._counts(table), self.keys.encrypted()
        return replace(counted, key_away_since=since, encryption=encrypted, warming=warming)

    def _rules_for(self, caller: Caller) -> Rules:
        return EASY if caller is self.follower else self.rules

    def _within_quotas(self, change: Change, caller: Caller) -> Change:
        if not self._rules_for(caller).has_quotas:
            return change
        quotas.check(change.before, change.after, self._catalog.tables.values())
        if change.before is None:
            return change
        return replace(
            change, after=change_limits.noted(change.before, change.after, self._clock.now())
        )

    def _describe(self, body: dict[str, Any], caller: Caller) -> bytes | Pending[bytes]:
        table = self._reading.table(describe_table.parse(body).table_name)
        due = self._due.get(table.name)
        if due is None or not self._is_settling(table, due):
            answer = partial(self._reading.describe_table, body, caller)
            return answer() if self.rules.count_seconds else self._work.when_counted(table, answer)

        async def when_settled() -> bytes:
            while self._is_settling(table, due):  # noqa: ASYNC110  # It also ends with time.
                await asyncio.sleep(LOOK_SECONDS)
            return self._reading.describe_table(body, caller)

        return self._answers.start(when_settled())

    def _is_settling(self, table: Table, due: float) -> bool:
        """Return whether the table is still in this transitional state, which is about to end."""
        present = self._catalog.tables.get(table.name)
        if present is None or present.status != table.status:
            return False
        if present.status == "ACTIVE" and present.change_under_way is None:
            return False
        late = asyncio.get_running_loop().time() - due
        return -SETTLING_SECONDS_BEFORE <= late < SETTLING_SECONDS_AFTER

    def _creation(self, body: dict[str, Any], caller: Caller, identifiers: Iterator[int]) -> Change:
        request = create_table.parse(body)
        table_status.check_absent(self._catalog.tables.get(request.table_name))
        self._check_room()
        table = request.table(
            identifiers, str(machine.new_uuid()), self._clock.now(), caller.region, self.account
        )
        self.check_creation(table, caller)
        table = self.mark_new(table.changed(owner=self.owner_of_new(table.name)), caller)
        table = self.keys.selected(table)
        return Change(None, table, orjson.dumps(request.answer(table)))

    def _update(self, body: dict[str, Any], caller: Caller, identifiers: Iterator[int]) -> Change:
        request = update_table.parse(body)
        now = self._clock.now()
        before = self._reading.table(request.table_name)
        if request.replicas is not None:
            request.replicas.check(before, caller.region, [caller.region])
            raise no_regions.refusal("A change of replicas")
        self._check_operations()
        updated = request.apply(before, now, identifiers)
        if request.sse_given:
            self._catalog.check_key(before)
            updated = self.keys.selected(updated)
        answer = request.answer(before, updated, self.shown(updated))
        named = [each.name for each in request.index_updates if isinstance(each, DeleteIndex)]
        evidence = index_deletion_requested(named, self._requester(caller))
        return Change(before, updated, orjson.dumps(answer), evidence)

    def _deletion(self, body: dict[str, Any], caller: Caller, _ids: Iterator[int]) -> Change:
        request = delete_table.parse(body)
        table = self._reading.table(request.table_name)
        self._check_operations()
        lacks_key = self._catalog.lacks_key(table) and not self.awaits_partitions(table)
        deleting = request.apply(table, lacks_key=lacks_key)
        answer = orjson.dumps(request.answer(deleting, self.shown(table)))
        return Change(table, deleting, answer, deletion_requested(table, self._requester(caller)))

    def _requester(self, caller: Caller) -> Requester:
        if caller is self.follower:
            return "another Region"
        return "its Table object" if isinstance(caller, ObjectCaller) else "a client"

    def _tagging(self, body: dict[str, Any], _: Caller, _ids: Iterator[int]) -> Change:
        request = tags.parse_tag_resource(body)
        before = self._reading.tagged(request.resource)
        return Change(before, request.apply(before), b"")

    def _untagging(self, body: dict[str, Any], _: Caller, _ids: Iterator[int]) -> Change:
        request = tags.parse_untag_resource(body)
        before = self._reading.tagged(request.resource)
        return Change(before, request.apply(before), b"")

    def _policy_put(self, body: dict[str, Any], _: Caller, _ids: Iterator[int]) -> Change:
        request = resource_policies.parse_put(body)
        before = self._reading.with_policy(request.resource)
        after, answer = request.put(before, self._clock.now(), self.is_outdated)
        return Change(before, after, orjson.dumps(answer))

    def _policy_deletion(self, body: dict[str, Any], _: Caller, _ids: Iterator[int]) -> Change:
        request = resource_policies.parse_delete(body)
        before = self._reading.with_policy(request.resource)
        after, answer = request.delete(before, self._clock.now())
        return Change(before, after, orjson.dumps(answer))

    def _time_to_live(self, body: dict[str, Any], caller: Caller, _ids: Iterator[int]) -> Change:
        request = time_to_live.parse_update_time_to_live(body)
        before = self._reading.table(request.table_name)
        self._catalog.check_key(before)
        pause = self._rules_for(caller).time_to_live_pause_seconds
        after = request.apply(before, self._clock.now(), cooldown_seconds=pause)
        return Change(before, after, orjson.dumps(request.answer()))

    def _check_room(self) -> None:
        if len(self._catalog.tables) >= TABLES_MAX:
            raise LimitExceededException(
                f"Subscriber limit exceeded: There is a limit of {TABLES_MAX} tables per subscriber"
            )
        self._check_operations()

    def _check_operations(self) -> None:
        """Raise LimitExceededException, as AWS does, if too many tables are being changed."""
        if len(self._tasks) >= CONTROL_PLANE_OPERATIONS_MAX:
            raise LimitExceededException(
                f"Subscriber limit exceeded: Only {CONTROL_PLANE_OPERATIONS_MAX} tables can be "
                "created, updated, or deleted simultaneously"
            )

    def save(self, table: Table, *, refilled: frozenset[str] = frozenset()) -> None:
        """Make a change durable and have its work done. Raises StorageFailed.

        `refilled` names the indexes that it begins anew, under other identifiers.
        """
        self._check_drops_only(table, refilled)
        self._store(table)

    def _check_drops_only(self, table: Table, index_names: frozenset[str]) -> None:
        present = self._catalog.tables.get(table.name)
        if table.status == "DELETING" and (present is None or present.status != "DELETING"):
            raise NoEvidence(f"only `drop` deletes table {table.name}")
        if present is not None and (others := dropped_indexes(present, table) - index_names):
            raise NoEvidence(f"nobody has asked to delete {sorted(others)} of table {table.name}")

    def _store(self, table: Table) -> None:
        table = with_form_of_ids(table, self._catalog.tables.get(table.name))
        try:
            self._catalog.save(table)
        except StorageFailed as error:
            self._work.storage_failed(error)
            raise
        self._work_on(table.name)

    # The work behind the states.

    def _work_on(self, name: str) -> None:
        """Start a task for this table, if it has work and no task yet."""
        if not _has_work(self._catalog.tables[name]):
            return
        loop = asyncio.get_running_loop()
        self._due[name] = loop.time() + self._delay_seconds
        if name not in self._tasks:
            self._tasks[name] = loop.create_task(self._settle(name))

    async def _settle(self, name: str) -> None:
        """Take steps until the table has no more work."""
        try:
            while name in self._catalog.tables and _has_work(self._catalog.tables[name]):
                await asyncio.sleep(self._delay_seconds)
                try:
                    await self._step(self._catalog.tables[name])
                except StorageFailed as error:
                    logger.error("table %s waits for storage: %s", name, error)
                    self._work.storage_failed(error)
                    await asyncio.sleep(RETRY_SECONDS)
                except Exception as error:  # noqa: BLE001  # Its state says what is left to do.
                    periodic.report(f"the change of table {name}", error)
                    await asyncio.sleep(periodic.RETRY_SECONDS_MAX)
        finally:
            # No await since the last check of the state, so new work is sure to get a new task.
            if self._tasks.get(name) is asyncio.current_task():
                del self._tasks[name], self._due[name]

    def _step(self, table: Table) -> Coroutine[Any, Any, None]:
        """Return the next piece of work of a table."""
        if table.status == "DELETING":
            return self._delete(table)
        if table_status.awaits_table_active(table):
            return self._work.activate(table)
        for index in table.global_indexes:
            if index.status == "DELETING":
                return self._work.remove_index(table, index)
            if index.status == "CREATING":
                return self._work.fill_index(table, index)
        raise AssertionError("a table at rest was worked on")

    async def _delete(self, table: Table) -> None:
        """Free the name. If nothing is left to wait for, the same write collects the table."""
        await self._work.close(table)
        table = self._catalog.tables[table.name]
        kept = table_deleted(table)
        evidence = no_period(kept)
        if evidence is not None and self.why_not_collected(kept) is None:
            self.purge(table, evidence)
            return
        self._announce_deletion(table)
        self._catalog.save_deleted(kept)
        if evidence is not None:
            self._collections.start(self._collect_soon(kept))

    def _announce_deletion(self, table: Table) -> None:
        for note in self.before_deletion:
            note(table)

    async def _collect_soon(self, kept: Table) -> None:
        for pause in doubling_pauses(COLLECT_SECONDS_MIN, COLLECT_SECONDS_MAX):
            await asyncio.sleep(pause)
            present = self._catalog.deleted.get(kept.identifier)
            if present is None or present.table_id != kept.table_id:
                return
            if (evidence := no_period(present)) is None:
                return
            if self.why_not_collected(present) is None:
                try:
                    self.purge(present, evidence)
                except StorageFailed as error:
                    self._work.storage_failed(error)


def _has_work(table: Table) -> bool:
    """Return whether the table or an index is in a transitional state that ends by itself."""
    return not table.is_being_filled and (
        table.status == "DELETING"
        or table_status.awaits_table_active(table)
        or any(index.status in ("CREATING", "DELETING") for index in table.global_indexes)
    )
