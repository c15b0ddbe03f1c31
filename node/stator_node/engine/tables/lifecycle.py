"""The table lifecycle: checks table operations, works out their changes, and answers them.

An operation stores its change and answers, and `states.py` then does the work that it asks for.
`describing.py` has the operations that change nothing.

The waiters of AWS's SDKs sleep for 20 seconds when their first DescribeTable finds a transitional
state. So a DescribeTable waits for a state that is about to end.
"""

from __future__ import annotations

import asyncio
import itertools
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, replace
from functools import partial
from typing import Any

import orjson

from stator_core.errors import LimitExceededException
from stator_core.features.capacity.strict import change_limits, quotas
from stator_core.features.capacity.strict.rules import EASY, Rules
from stator_core.limits import CONTROL_PLANE_OPERATIONS_MAX, TABLES_MAX
from stator_core.model.evidence.indexes import (
    IndexDeletionRequested,
    index_deletion_requested,
)
from stator_core.model.evidence.tables import (
    DropEvidence,
    Requester,
    deletion_requested,
)
from stator_core.model.tables import status as table_status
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
from stator_node import machine
from stator_node.engine.tables import no_regions
from stator_node.engine.tables.catalog import FIRST_IDENTIFIER, Catalog
from stator_node.engine.tables.describing import READS, TableReading
from stator_node.engine.tables.keys import Keys
from stator_node.engine.tables.stale_counts import StaleCounts
from stator_node.engine.tables.states import TableStates
from stator_node.engine.tables.work import TableWork
from stator_node.interfaces import ApiOperation, Caller, Clock, ObjectCaller
from stator_node.pending import Pending, Tasks, as_pending

# DescribeTable waits from this long before a table's delay is over until this long after. A user
# who has set a longer delay wants to see the states, and a stuck table is described at once.
SETTLING_SECONDS_BEFORE = 0.1
SETTLING_SECONDS_AFTER = 4.0
LOOK_SECONDS = 0.01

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
# Adapts one of `CHANGES` to a feature, or refuses it with DynamoDBError.
Amendment = Callable[[Change, Caller], Change]


class TableLifecycle(TableStates):
    """Executes table operations, as changes of the stored states."""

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
        super().__init__(catalog, work, clock, delay_seconds)
        self.account = account
        self.rules = rules
        # The caller that repeats another Region's changes here. `rules` do not apply to it.
        self.follower: Caller | None = None
        self.keys = Keys()
        self._counts = work.statistics
        if rules.count_seconds:
            old = StaleCounts(catalog.tables, work.statistics, clock, rules.count_seconds)
            self._counts = old.of
        self._reading = TableReading(lambda: catalog.tables, self.shown, clock, account)
        self._answers = Tasks()  # that wait for a table's state
        # Features add to these two lists, and each is gone through in its order.
        self.amendments: list[Amendment] = []
        self.creation_checks: list[Callable[[Table, Caller], None]] = []
        # Raises DynamoDBError while the cluster cannot hold a vector index.
        self.check_vectors: Callable[[], None] = lambda: None
        # Raises DynamoDBError if there is no room for this new table, or for another index of it.
        self.check_growth: Callable[[Table], None] = lambda _: None
        self.owner_of_new: Callable[[str], str | None] = lambda _: None  # by the table's name
        # By its name, and the owner of its source in the other Region.
        self.owner_of_replica: Callable[[str, str | None], str | None] = lambda _name, _owner: None
        self.awaits_partitions: Callable[[Table], bool] = lambda _: False  # as a new table may
        # Whether a name in a policy has another holder now.
        self.is_outdated: Callable[[ResourcePolicy], bool] = lambda _: False
        self.statistics = work.statistics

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

    def check_creation(self, table: Table, caller: Caller) -> None:
        """Raise DynamoDBError while this caller may not make this table."""
        for check in self.creation_checks:
            check(table, caller)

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

    def delayed(self) -> list[Table]:
        """Return the new, empty tables whose delay is far from over. They must not serve yet."""
        soon = asyncio.get_running_loop().time() + SETTLING_SECONDS_BEFORE
        waiting = (self._catalog.tables.get(name) for name, due in self._due.items() if due > soon)
        return [
            table
            for table in filter(None, waiting)
            if table.status == "CREATING" and table.fill is None and not table.undeletions
        ]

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
        change = self._within_quotas(change, caller)
        for amend in self.amendments:
            change = amend(change, caller)
        return change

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
        table = self.keys.selected(table.changed(owner=self.owner_of_new(table.name)))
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
