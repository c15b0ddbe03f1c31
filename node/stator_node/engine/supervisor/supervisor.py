"""The supervisor's loop: observes the cluster, runs the planner, and carries out its actions.

A round gives the nodes' reports (`cluster_client/view.py`) and the recorded tables
(`specification.py`) to the planner, and sends its actions (`actions.py`). It also runs
`membership.py`, `descriptions.py` and `maintenance.py`.

Invariants: one plan runs at a time, and none while the control store is unavailable. New partitions
and their ids are in the control store before any node hears of them. So the supervisor may die
between any two requests, and its successor continues from the reports.
"""

from __future__ import annotations

import asyncio
import contextlib
import logging
import math
from collections import deque
from collections.abc import Callable, Collection, Coroutine, Iterable, Sequence
from dataclasses import replace
from functools import partial
from typing import Any

from stator_core.engine.placement import planner as placement
from stator_core.engine.placement.types import (
    Action,
    Configuration,
    CreatePartition,
    Decision,
    DeletePartition,
    InFlight,
    MarkTableActive,
    MarkTableDeleted,
    MergePartitions,
    NodeState,
    Observation,
    Reason,
    RemoveNode,
    Specification,
    SplitPartition,
    TransferLeader,
    Unplaced,
)
from stator_core.engine.system_partition.records import SYSTEM_IDENTIFIER
from stator_core.format_level import OLDEST
from stator_core.model.evidence.replicas import deletion_recorded
from stator_core.model.tables.deletion_stage import Stage, stage_of
from stator_core.model.tables.revisions import in_force
from stator_core.model.tables.table import Table
from stator_node import machine, maintenance, periodic
from stator_node.engine.cluster_client.action_text import describe_action
from stator_node.engine.cluster_client.reports import identifiers_of
from stator_node.engine.cluster_client.view import ClusterView
from stator_node.engine.supervisor import record as supervisor_record
from stator_node.engine.supervisor.actions import ClusterActions
from stator_node.engine.supervisor.cluster_level import ClusterLevel, first_level
from stator_node.engine.supervisor.deleted_tables import (
    DeletedTables,
    keyless_tables,
)
from stator_node.engine.supervisor.descriptions import Descriptions
from stator_node.engine.supervisor.empty_replicas import EmptyReplicas
from stator_node.engine.supervisor.lacking_copies import LackingCopies
from stator_node.engine.supervisor.maintenance import Merges, Scrubs
from stator_node.engine.supervisor.membership import Membership
from stator_node.engine.supervisor.record import SupervisorRecord
from stator_node.engine.supervisor.specification import made_before, specified_tables
from stator_node.engine.supervisor.token_renewal import TokenRenewal
from stator_node.engine.supervisor.unsplittable_keys import UnsplittableKeys
from stator_node.engine.supervisor.warming import Warming
from stator_node.engine.system_partition.client import StoreAway
from stator_node.engine.system_partition.leadership import Leadership
from stator_node.engine.tables.catalog import Catalog
from stator_node.interfaces import Clock, StorageFailed

logger = logging.getLogger(__name__)

ROUND_SECONDS = 0.25
HURRIED_SECONDS = 0.02
EFFECT_SECONDS = 2 * ROUND_SECONDS + 0.2
ACTION_ROUNDS = 40  # after which an action that shows no effect is planned again
LOGGED_ACTIONS = 32  # are remembered, because a refused one is sent many times a second
PLAN_RESTS = 4  # a plan is followed by a rest this many times as long, to serve others
PLAN_REST_SECONDS_MAX = 2.0
# While nothing changes and nothing is to do, plans are this far apart. A plan takes about 50 µs for
# each replica, and a gateway in the same process waits for it: this keeps it out of the p99.
IDLE_SECONDS_EACH_REPLICA = 0.02
# The same while an action is held back. It may wait for a figure, such as a learner's progress.
WAITING_SECONDS_EACH_REPLICA = 0.002
IDLE_SECONDS_MAX = 10.0
# While no partition is near a split, a plan is put off for as long as nothing has changed.
CALM_SECONDS_MAX = 60.0
CALM_REPLICAS_MIN = 100  # With fewer, a plan costs too little to matter.
CALM_AFTER_SECONDS = 10.0  # without a change, before reports are long-polled
CALM_HOLD_SECONDS = 1.7
CALM_ROUND_SECONDS = 1.9
NEAR_SPLIT_PART = 0.5
# From this size on, a thread makes the plan, because it may take longer than the supervisor's
# lease.
PLAN_IN_THREAD_REPLICAS = 3_000
PLAN_IN_THREAD_SECONDS = 0.05  # Likewise after a plan has taken this long, as on a starved machine.


class Supervisor:
    """Makes the cluster match the recorded tables. Only the leading process runs one."""

    def __init__(
        self,
        leadership: Leadership,
        catalog: Catalog,
        view: ClusterView,
        clock: Clock,
        configuration: Configuration,
    ) -> None:
        """Load the record. Raises log_format.LogDamaged."""
        self.leadership = leadership
        self._store = store = leadership.store
        self._catalog = view.catalog = catalog
        self._view = view
        self._clock = clock
        self._configuration = configuration
        self.actions = ClusterActions(view)
        self._in_flight: list[InFlight] = []
        self._logged: deque[Action] = deque(maxlen=LOGGED_ACTIONS)
        self._tasks: dict[asyncio.Task[object], None] = {}  # in the order of their starts
        self.reasons: tuple[Reason, ...] = ()
        self.unplaced: tuple[Unplaced, ...] = ()  # by the last plan
        self._plan_seconds = 0.0  # how long the last plan took
        self._plan_at = 0.0  # the earliest time of the next plan
        self._idle_until = 0.0  # no plan until then, while `_facts()` equals `_idle_with`
        self._idle_with: tuple[object, ...] = ()
        self._changed_at = 0.0  # when `_facts()` last changed
        self._calm_until = 0.0  # `_idle_until` may be extended up to here
        self._idle_seconds = 0.0
        self._round_at = 0.0  # when the last round ended, by `maintenance.now`
        self.ready = made_before(catalog)  # identifiers of tables whose partitions all exist
        # A new table serves as soon as it has partitions, so these get none yet.
        self.delayed: Callable[[], list[Table]] = list
        self.gone: set[int] = set()  # identifiers of deleted indexes of which nothing is left
        self._record = supervisor_record.read(store) or SupervisorRecord(
            format_level=OLDEST if Catalog.is_begun(store) else machine.part(first_level)(view)
        )
        self.level = ClusterLevel(self._record, store, view)
        self.membership = Membership(self._record, store, view, self.actions, clock)
        self.lacking_copies = LackingCopies(self._record, store, clock)
        self.warming = Warming(catalog, view, self.membership, configuration)
        self.descriptions = Descriptions(catalog, view, self.actions)
        self.deleted_tables = DeletedTables(catalog, view, self.record_gone)
        self._empty_replicas = EmptyReplicas(catalog, view, self.actions)
        self._token_renewal = TokenRenewal(self._record, store, view, self.actions)
        self.merges = Merges(view, self.actions, clock)
        self.scrubs = Scrubs(view, self.actions, clock)
        self.unsplittable_keys = UnsplittableKeys(view.problems, clock)
        # The actions for which no pod is asked.
        self._done_at_once: dict[type[Action], Callable[[Any], None]] = {
            MarkTableActive: lambda action: self.ready.add(action.table_identifier),
            MarkTableDeleted: lambda action: self._note_index_gone(action.table_identifier),
            RemoveNode: lambda action: self.membership.let_go(action.node_id),
        }

    async def run(self) -> None:
        """Run rounds until cancelled."""
        self._view.links.is_idle = self._is_calm
        await periodic.restarting(self._run_rounds)

    async def _run_rounds(self) -> None:
        while True:
            try:
                await self._poll_and_round()
            except StoreAway:
                pass  # The next round says so.
            except Exception:
                # A bug must not end all repairs. The next round starts from fresh reports.
                logger.exception("a round of the supervisor failed")
            self._round_at = maintenance.now(self._clock)
            if self.merges.is_urgent:  # Hurry, because the partition's clients wait.
                await periodic.tick(HURRIED_SECONDS)
            else:
                await periodic.every(ROUND_SECONDS, self._is_round_due)

    def _is_round_due(self) -> bool:
        """A calm cluster needs a round only for news, and once for each long poll of its nodes."""
        if (
            not self._is_calm()
            or maintenance.now(self._clock) - self._round_at > CALM_ROUND_SECONDS
        ):
            return True
        self._view.long_poll(CALM_HOLD_SECONDS)
        return self._facts() != self._idle_with

    async def _poll_and_round(self) -> None:
        """Run a round. In a calm cluster the nodes hold their reports until they have news."""
        view = self._view
        if not self._is_calm():
            await view.poll()
        else:
            view.long_poll(CALM_HOLD_SECONDS)
        await self.round()

    def _is_calm(self) -> bool:
        return (
            self._calm_until > 0 and self._clock.monotonic() - self._changed_at > CALM_AFTER_SECONDS
        )

    async def stop(self) -> None:
        """Cancel the actions under way. The next leader plans them again."""
        self.descriptions.stop()
        self.unsplittable_keys.clear()
        for task in tuple(self._tasks):
            task.cancel()
            with contextlib.suppress(asyncio.CancelledError):
                await task

    async def round(self) -> None:
        """Observe, plan, begin what is planned."""
        await self.membership.introduce(self.leadership.epoch)
        if (why := self.leadership.why_away()) is not None:
            self.reasons = (Reason("nothing is changed", why),)
            self.lacking_copies.note(is_lacking=True)  # At least the system partition lacks some.
            return
        if behind := self.level.due():
            self._start(self.level.tell(behind))
        await self._empty_replicas.clear(self._clock.monotonic())
        facts = self._facts()
        is_idle = self._is_idle(facts)
        if not is_idle or self.descriptions.are_missing:
            self.descriptions.round()
        self.deleted_tables.round(self._clock.now())
        self.membership.forget_emptied(lambda: made_before(self._catalog))
        self.lacking_copies.save()
        if is_idle:
            return
        self._idle_until, self._idle_with = 0.0, facts
        await self.merges.round()
        if self._clock.monotonic() >= self._plan_at:
            await self.scrubs.round()
            self._plan()

    def _is_idle(self, facts: tuple[object, ...]) -> bool:
        """Return whether this round needs no plan."""
        now = self._clock.monotonic()
        if facts != self._idle_with:
            self._changed_at = now
            return False
        is_calm = maintenance.now(self._clock) < self._calm_until
        if is_calm and 0 < self._idle_until <= now and not self._is_split_near():
            self._idle_until = now + self._idle_seconds
        return now < self._idle_until

    def _is_split_near(self) -> bool:
        limits = self._configuration
        size = NEAR_SPLIT_PART * min(limits.split_bytes, limits.split_bytes_in_memory)
        rate = NEAR_SPLIT_PART * min(limits.split_read_units, limits.split_write_units)
        return any(
            each.size_bytes > size
            or each.operations_per_second + sum(each.extra_units_per_second) > rate
            for node in self._view.nodes.values()
            for each in node.replicas.values()
        )

    def _facts(self) -> tuple[object, ...]:
        """Return what a round must react to at once: not sizes, traffic or waiting times."""
        catalog = self._catalog
        tables = *catalog.tables.values(), *catalog.deleted.values(), keyless_tables(catalog)
        wishes = set(self.membership.replaced), len(self._in_flight), self.delayed()
        # A snapshot that has arrived makes room for the next move.
        reports = [node.report for node in self._view.nodes.values()]
        copied = [each.rebuilding for each in reports]
        causes = [[it.cause for it in each.problems] for each in reports]
        nodes = self.membership.states(), self.membership.peers_with_store
        recorded = self._record.gone, self._record.next_partition_id
        return self._view.changes, catalog.revision, recorded, nodes, tables, wishes, copied, causes

    def _plan(self) -> None:
        """Run the planner and begin its actions. With thousands of partitions this is slow."""
        began, observation = self._clock.monotonic(), self.observation()
        specification = self.specification()
        recorded = {table.identifier for table in specification.tables}
        self.ready &= recorded
        self.ready |= made_before(self._catalog)  # A kept table is not specified without its key.
        self.gone &= recorded
        decide = partial(placement.decide, specification, observation, self._clock.now())
        is_quick = self._plan_seconds < PLAN_IN_THREAD_SECONDS
        if is_quick and len(observation.replicas) < PLAN_IN_THREAD_REPLICAS:
            self._follow(decide(), began)
        else:
            self._plan_at = self._idle_until = math.inf
            self._start(self._plan_in_thread(decide, began, observation.next_partition_id))

    async def _plan_in_thread(
        self, decide: Callable[[], Decision], began: float, next_id: int
    ) -> None:
        """Plan while rounds go on. Drop the plan if a person's split has taken `next_id`."""
        decision = None
        try:
            decision = await asyncio.get_running_loop().run_in_executor(None, decide)
        except Exception:
            logger.exception("a plan of the supervisor failed")
        has_news, self._plan_at, self._idle_until = self._idle_until != math.inf, 0.0, 0.0
        if decision is not None and next_id == self._record.next_partition_id:
            try:
                self._follow(decision, began, may_idle=not has_news)
            except StoreAway:
                pass  # The next round says so.
            except StorageFailed as error:
                logger.error("a plan of the supervisor is not recorded: %s", error)

    def _follow(self, decision: Decision, began: float, *, may_idle: bool = True) -> None:
        before = self.reasons
        self.reasons = (*decision.reasons, *self.deleted_tables.reasons(self._clock.now()))
        if logger.isEnabledFor(logging.DEBUG):
            for reason in set(self.reasons).difference(before):
                logger.debug("the planner waits: %s: %s", reason.subject, reason.text)
        self.unplaced = decision.unplaced
        self.unsplittable_keys.note(decision.unsplittable)
        self.lacking_copies.note(is_lacking=decision.lacks_copies)
        self._take_on([each for each in decision.actions if type(each) not in self._done_at_once])
        for action in decision.actions:
            self._begin(action)
        ended = self._clock.monotonic()
        self._plan_seconds = ended - began
        self._plan_at = ended + min(PLAN_RESTS * self._plan_seconds, PLAN_REST_SECONDS_MAX)
        if may_idle and not (decision.actions or self._in_flight or self.merges.any_frozen):
            replicas = sum(len(node.replicas) for node in self._view.nodes.values())
            rest = WAITING_SECONDS_EACH_REPLICA if decision.reasons else IDLE_SECONDS_EACH_REPLICA
            self._idle_seconds = min(replicas * rest, IDLE_SECONDS_MAX)
            self._idle_until, self._calm_until = ended + self._idle_seconds, 0.0
            if not decision.reasons and replicas >= CALM_REPLICAS_MIN:
                calm = min(ended - self._changed_at, CALM_SECONDS_MAX)
                self._calm_until = maintenance.now(self._clock) + calm

    async def carry_out(self, action: SplitPartition | MergePartitions | TransferLeader) -> bool:
        """Carry out a person's action like a planned one. Return whether it was accepted.

        Raises StorageFailed.
        """
        self._take_on([action])
        return await self._execute(action)

    async def renew_tokens(self, partition_ids: Collection[int]) -> bool:
        """Give up these partitions of client tokens, and any of which no replica is left.

        Only a person may decide that. Repeat it until it returns True: then their ranges are served
        again, without the old tokens. Raises StorageFailed.
        """
        return await self._token_renewal.renew(partition_ids)

    @property
    def next_partition_id(self) -> int:
        """An id that no partition has or had."""
        return self._record.next_partition_id

    def awaited_nodes(self) -> list[Reason]:
        """Say how much longer each silent node is waited for. No plan has these countdowns."""
        now, limits = self._clock.now(), self._configuration
        text = (
            "is silent, and waited for {:.0f} s more before its replicas are rebuilt elsewhere;"
            " `stator cluster remove {}` gives it up now"
        )
        return [
            Reason(f"node {node.node_id}", text.format(left, node.node_id))
            for node in self.membership.observed(now, limits.settled_seconds)
            if node.state is NodeState.DEAD and not node.replace_now
            if (left := node.since + limits.dead_node_seconds - now) > 0
        ]

    def served_names(self) -> list[str]:
        """Return the names of the tables and global indexes that should have all partitions."""
        delayed = {table.name for table in self.delayed()}
        return [
            name
            for table in self._catalog.tables.values()
            if table.status != "DELETING" and table.partitions_on_creation
            if table.name not in delayed
            for name in (
                table.name,
                *(f"{table.name}/{i.name}" for i in table.global_indexes if i.status != "DELETING"),
            )
        ]

    def deleted_partitions(self) -> set[int]:
        """Return the ids of partitions of deleted tables that may never be whole again.

        A node has missed their removal, or their key is gone.
        """
        catalog = self._catalog
        kept = {it for each in catalog.kept() for it in identifiers_of(each)}
        recorded = {SYSTEM_IDENTIFIER, *catalog.deleted, *kept} - keyless_tables(catalog)
        for table in catalog.tables.values():
            recorded |= {table.identifier, *(index.identifier for index in table.global_indexes)}
        return {
            partition_id
            for node in self._view.nodes.values()
            for partition_id, each in node.replicas.items()
            if (identifier := each.descriptor.table_identifier) not in recorded
            if identifier < catalog.next_identifier  # A successor may have given a later one.
        }

    # The planner's inputs.

    def specification(self) -> Specification:
        """Return the tables on record, as the planner needs them."""
        parts = self._catalog, self._view, self._record, self.warming.partitions()
        tables = specified_tables(*parts)
        keyless = keyless_tables(self._catalog)
        left_out = {*keyless, *(it for each in self.delayed() for it in identifiers_of(each))}
        tables = tuple(each for each in tables if each.identifier not in left_out)
        return Specification(tables, self._configuration, self._left_over(), keyless)

    def observation(self) -> Observation:
        """Return the nodes and their replicas as they last reported."""
        now = self._clock.now()
        nodes = self.membership.observed(now, self._configuration.settled_seconds)
        replicas = tuple(
            each.planned_by for node in self._view.nodes.values() for each in node.replicas.values()
        )
        self._in_flight = [
            each for each in self._in_flight if now - each.started < ACTION_ROUNDS * ROUND_SECONDS
        ]
        return Observation(nodes, replicas, self._record.next_partition_id, tuple(self._in_flight))

    # Carrying out actions.

    def _begin(self, action: Action) -> None:
        if at_once := self._done_at_once.get(type(action)):
            at_once(action)
        else:
            self._start(self._execute(action))

    def _start(self, work: Coroutine[Any, Any, object]) -> None:
        task = asyncio.get_running_loop().create_task(work)
        self._tasks[task] = None
        task.add_done_callback(self._tasks.pop)

    async def _execute(self, action: Action) -> bool:
        if isinstance(action, TransferLeader) and not self._view.links.is_up(action.to_node_id):
            # A killed node leads nothing at once, but counts as alive until its silence is noticed.
            self._in_flight = [each for each in self._in_flight if each.action != action]
            return False
        # Tables are created and deleted by clients, and that is logged elsewhere.
        is_table = isinstance(action, CreatePartition | DeletePartition)
        is_news = not is_table and action not in self._logged
        logger.log(logging.INFO if is_news else logging.DEBUG, "%s", describe_action(action))
        if is_news:
            self._logged.append(action)
        taken = False
        if isinstance(action, CreatePartition):
            table = self._table(action.table_identifier)
            if table is not None and stage_of(table) in (Stage.LIVING, Stage.KEPT):
                taken = await self.actions.create(action, in_force(table))
        elif isinstance(action, DeletePartition):
            number = action.table_identifier
            evidence = deletion_recorded(number, self._table(number), self._record.gone)
            taken = evidence is not None and await self.actions.delete(action, evidence)
        else:
            taken = await self.actions.execute(action)  # type: ignore[arg-type]  # _begin filters
        if taken:
            await asyncio.sleep(EFFECT_SECONDS)  # By then the reports show its effect.
        self._in_flight = [each for each in self._in_flight if each.action != action]
        return taken

    def has_table(self, name: str) -> bool:
        return name in self._catalog.tables

    def _table(self, identifier: int) -> Table | None:
        """Return the table that has this identifier, or has a global index with it."""
        for table in (*self._catalog.tables.values(), *self._catalog.deleted.values()):
            indexes = table.global_indexes
            if table.identifier == identifier or any(i.identifier == identifier for i in indexes):
                return table
        return None

    def _left_over(self) -> frozenset[int]:
        """Return the identifiers that are gone for good, of which some node has a replica."""
        gone, deleted = self._record.gone, self._catalog.deleted.values()
        indexes = (index for table in deleted for index in table.global_indexes)
        dropped = {index.identifier for index in indexes if index.status == "DELETING"}
        reported = {
            each.descriptor.table_identifier
            for node in self._view.nodes.values()
            for each in node.replicas.values()
        }
        return frozenset(each for each in reported if each in dropped or each in gone)

    # The record.

    def _take_on(self, actions: Sequence[Action]) -> None:
        """Mark the actions as under way, after recording the partitions that they create.

        That is one write, because a table may begin with a thousand partitions. For the same reason
        the record drops the partitions of tables that are past CREATING.
        """
        record = self._record
        created = {a.partition_id: a.descriptor for a in actions if isinstance(a, CreatePartition)}
        if created:
            made = made_before(self._catalog)
            kept = {
                key: it for key, it in record.recorded.items() if it.table_identifier not in made
            }
            record.recorded = kept | created
        if ids := [*created, *(a.child_id for a in actions if isinstance(a, SplitPartition))]:
            record.next_partition_id = max(record.next_partition_id, max(ids) + 1)
            record.write(self._store)
        self._in_flight += [InFlight(action, self._clock.now()) for action in actions]

    def record_gone(self, identifiers: Iterable[int]) -> None:
        """Have the replicas of these tables or indexes destroyed, whenever they appear.

        Those of an unknown table are otherwise left alone. Raises StorageFailed.
        """
        record = self._record
        gone = record.gone.including(identifiers)
        recorded = {
            key: it for key, it in record.recorded.items() if it.table_identifier not in gone
        }
        # Write first: rounds destroy what is gone, and a successor must know why.
        replace(record, gone=gone, recorded=recorded).write(self._store)
        record.gone, record.recorded = gone, recorded

    def _note_index_gone(self, identifier: int) -> None:
        """Note that no node that answers has anything left of a deleted index."""
        self.record_gone([identifier])
        self.gone.add(identifier)
