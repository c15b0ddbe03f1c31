"""Reconciles each replica: its state, its repair rounds, and settings changed in other Regions.

Invariant: a round is completed before the next begins, unless its backlog is dropped or the
replica leaves. Every step follows from the descriptor, so a restart goes on where this stopped.

A leaving replica goes only when no round is due, because it may be the last to have some writes.
"""

from __future__ import annotations

import asyncio
import logging
from collections import defaultdict

from stator_core.errors import DynamoDBError, ResourceInUseException
from stator_core.features.global_tables.membership import (
    copying,
    incomplete,
    membership,
    repair_rounds,
    turns,
)
from stator_core.features.operator_api.specs import replica_steps
from stator_core.features.operator_api.specs.table_steps import Step
from stator_core.model.replicas import lacking, time_to_live
from stator_core.model.replicas.agreement import Agreement, Member, State
from stator_core.model.tables.guard import GUARDED
from stator_core.model.tables.replication import Peer
from stator_core.model.tables.table import Table
from stator_node.features.global_tables.membership.context import (
    UNREADABLE,
    Answer,
    Problem,
    RegionsContext,
    count_gone,
    peer_of,
    with_peers,
)
from stator_node.features.global_tables.membership.strong_tables import StrongTables
from stator_node.features.global_tables.replication.progress import LinkState, Progress, link_state
from stator_node.pending import Tasks

logger = logging.getLogger(__name__)

REFUSED_SECONDS = 5.0
SETTLE_SECONDS = 2.0  # for partitions to learn of a setting, and to report their last expiries


class Controller:
    def __init__(self, context: RegionsContext, tasks: Tasks) -> None:
        self.problems: dict[str, Problem] = {}  # by TableId
        self._context = context
        self._tasks = tasks
        self._strong = StrongTables(context, tasks)
        self._stepping: set[str] = set()
        for _, agreement in context.replicas():
            for member in agreement.partners():  # This may be an older copy: a round is due.
                context.links[member.key].occasion = ()

    async def look(self) -> None:
        """Collect the partitions' progress, and advance each replica. Raises StorageFailed."""
        context, reports = self._context, defaultdict(list)
        for each in await context.replicating.progress() if any(context.replicas()) else ():
            reports[each.identifier].append(each)
        keys: set[str] = set()
        known = set(context.links)
        for table, agreement in context.replicas():
            keys.update(each.key for each in agreement.others())
            if table.strong:
                keys.add(agreement.own)
            if table.is_guarded != bool(agreement.get(GUARDED)):  # It holds in every Region.
                agreement.put(GUARDED, True, context.clock.now())
                context.save(table.changed(has_guard=True), agreement)
            elif table.strong:
                self._follow_settings(table, agreement)
                self._strong.advance(table, agreement)
            else:
                self._advance(table, agreement, reports[table.identifier])
            await asyncio.sleep(0)
        for key in known - keys:
            del context.links[key]

    def _advance(self, table: Table, agreement: Agreement, reports: list[Progress]) -> None:
        context, digest = self._context, agreement.digest()
        peers, received, delivered, completed = [], [], [], []
        occasion, beginning, partners = self._occasion(agreement), [], agreement.partners()
        for member in partners:
            peer, link = peer_of(table, member.region), context.links[member.key]
            assert peer is not None
            before, state = link.state, link_state(reports, table, peer)
            lag = lacking.lag_seconds(agreement, member, state.lag_seconds, context.clock.now())
            link.state = state._replace(lag_seconds=lag)
            was_filled = before and before.is_filled and not link.is_behind
            link.is_behind = copying.is_behind(
                agreement, member, state.lag_seconds, context.clock.now()
            )
            if state.is_filled and not link.is_behind and not was_filled:
                context.wake()
            self._end_copy(agreement, member, peer, state)
            self._note_drained(agreement, member, state)
            if link.answers.get(digest) is Answer.HAS_FILLED_US:
                received.append(member.key)
            has_last_changes = self._has_last_changes(agreement, member, state)
            if state.is_filled and link.knows(digest):
                completed.append(peer.round)
                # A member must hear that it has caught up before this one goes.
                is_due = self._end_dropped(agreement, member) or self.owes_round(agreement, member)
                if not is_due and has_last_changes:
                    delivered.append(member.key)
            self._note_dropped(agreement, member, peer, state)
            peers.append(following := self._next_round(agreement, member, peer, state))
            if following.round != peer.round and following.since == peer.since:
                beginning.append(link)
        membership.advance(agreement, table, received, delivered)
        why = membership.LEFT if agreement.me.state is State.GONE else membership.ALONE
        if peers and len(completed) == len(peers):
            agreement.put(f"compared:{agreement.own}", min(completed), context.clock.now())
        self._follow_settings(table, agreement)
        present, now = table.replication, context.clock.now()
        assert present is not None
        desired = tuple(peers), agreement.stored(), repair_rounds.forgets_before(agreement, now)
        has_moved = any(
            it.endpoint != context.endpoints.get(it.region, it.endpoint) for it in peers
        )
        if (
            has_moved
            or turns.owner(agreement) is None
            or desired != (present.peers, present.agreed, present.forgets_before)
        ):
            context.save(with_peers(table, peers), agreement, why)
        for link in beginning:  # Only now, because a round that could not be saved is still due.
            link.occasion = occasion

    def _has_last_changes(self, agreement: Agreement, member: Member, state: LinkState) -> bool:
        """Return whether a member has what this one took during its last round, and its wait.

        One that leaves serves on, so it cannot wait until nothing at all is pending.
        """
        me, link = agreement.me, self._context.links[member.key]
        if me.state is not State.LEAVING:
            return me.state is not State.DELETING or not state.pending
        if not (state.is_filled and turns.has_turn(agreement, me)):
            link.last_round_ended = None
            return False
        now = self._context.clock.monotonic()
        link.last_round_ended = link.last_round_ended or now
        return not state.pending or state.lag_seconds < now - link.last_round_ended

    def owes_round(self, agreement: Agreement, member: Member) -> bool:
        """Return whether this leaving replica has to offer a member its items once more."""
        occasions = None, self._occasion(agreement)
        is_due = self._context.links[member.key].occasion not in occasions
        return agreement.me.state > State.ACTIVE and (is_due or self._awaits_expiries(agreement))

    def _note_dropped(
        self, agreement: Agreement, member: Member, peer: Peer, state: LinkState
    ) -> None:
        """Tell all Regions of the backlog that `_next_round` drops, and of a pause since."""
        now, backlog = self._context.clock.now(), lacking.dropped(agreement, member, agreement.me)
        if backlog is None and repair_rounds.drops_backlog(state.lag_seconds):
            backlog = lacking.Dropped(now - state.lag_seconds, now, peer.is_paused)
        if backlog is not None:
            backlog = backlog._replace(is_paused=peer.is_paused)
            lacking.put_dropped(agreement, member, agreement.me, backlog, now)

    def _end_dropped(self, agreement: Agreement, member: Member) -> bool:
        """End the dropped backlogs that a completed round has replaced. Return whether any were.

        That of a member which has gone needs a later round, by a replica that has those changes.
        """
        me, link = agreement.me, self._context.links[member.key]
        stands_in = incomplete.is_full(agreement, me) and link.occasion == self._occasion(agreement)
        senders = [
            sender
            for sender in lacking.owed(agreement, member)
            if sender == me or (stands_in and not lacking.dropped(agreement, me, sender))
        ]
        for sender in senders:
            lacking.put_dropped(agreement, member, sender, None, self._context.clock.now())
        return bool(senders)

    def _end_copy(self, agreement: Agreement, member: Member, peer: Peer, state: LinkState) -> None:
        """End a copy from or to this member, once it is complete or cannot go on.

        Ending a copy is always safe.
        """
        context, me = self._context, agreement.me
        if member.source == me.key and copying.is_copied(agreement, member):
            is_too_long = state.lag_seconds > copying.HELD_SECONDS_MAX or peer.since
            if state.is_filled or is_too_long:
                copying.end(agreement, member, context.clock.now())
        elif me.source == member.key and copying.is_copied(agreement, me) and peer.is_paused:
            # Partitions hear of no pause while they are filled.
            copying.end(agreement, me, context.clock.now())

    def _note_drained(self, agreement: Agreement, member: Member, state: LinkState) -> None:
        """Note when a leaving member has been sent all that it must have from here.

        Only a round hands on the expiries of a Region that is gone, so no round may be due.
        """
        link, now = self._context.links[member.key], self._context.clock.monotonic()
        if member.state > State.ACTIVE:
            link.leaving_since = link.leaving_since or now
            sent_until = now - state.lag_seconds
            is_compared = state.is_filled and link.occasion == self._occasion(agreement)
            if is_compared and sent_until > link.leaving_since + SETTLE_SECONDS:
                link.drained_after = count_gone(agreement)

    def _awaits_expiries(self, agreement: Agreement) -> bool:
        """Return whether outdated expiries may still be on their way to this leaving replica."""
        if not _may_undo_expiries(agreement, agreement.me):
            return False
        expiring = (each for each in agreement.partners() if each.state >= State.ACTIVE)
        return not all(self._context.links[each.key].is_drained_there for each in expiring)

    def _occasion(self, agreement: Agreement) -> tuple[int, ...]:
        """Return a value that changes whenever a new round is due."""
        # A Region that returns may be an older copy, and may have told only this Region of writes
        # that it lacks now.
        contacts = (self._context.contacts.get(each.region) for each in agreement.partners())
        return (
            count_gone(agreement),
            agreement.version("compare"),
            sum(each.returns for each in contacts if each),
            _may_undo_expiries(agreement, agreement.me) and not self._awaits_expiries(agreement),
        )

    def _next_round(
        self, agreement: Agreement, member: Member, peer: Peer, state: LinkState
    ) -> Peer:
        context, now = self._context, self._context.clock.now()
        link, occasion = context.links[member.key], self._occasion(agreement)
        if link.occasion is None:
            link.occasion = occasion
        if repair_rounds.drops_backlog(state.lag_seconds):
            logger.warning("%s is a day behind, and will be filled again", member.region)
            return repair_rounds.without_backlog(peer, now)
        is_due = link.occasion != occasion or repair_rounds.is_old(peer, now)
        own = agreement.me.state
        is_needed = member.state is State.ACTIVE or _may_undo_expiries(agreement, member)
        may_begin = state.is_filled and (own > State.ACTIVE or (own is State.ACTIVE and is_needed))
        if not (is_due and may_begin and link.knows(agreement.digest())):
            return peer
        return repair_rounds.begun(peer, now)

    def _follow_settings(self, table: Table, agreement: Agreement) -> None:
        is_active = agreement.me.state is State.ACTIVE
        if not is_active or table.is_witness or table.table_id in self._stepping:
            return
        try:
            step = replica_steps.next_step(table, agreement)
        except (DynamoDBError, *UNREADABLE) as error:
            self._refused(table, error)
            return
        if isinstance(step, Step):
            self._stepping.add(table.table_id)
            self._tasks.start(self._take(table, step))
        elif step is None and table.status == "ACTIVE":
            self.problems.pop(table.table_id, None)
            agreement.put(f"updating:{agreement.own}", None, self._context.clock.now())

    async def _take(self, table: Table, step: Step) -> None:
        try:
            await self._context.request(step.operation, step.body)
        except ResourceInUseException:
            pass
        except DynamoDBError as error:
            self._refused(table, error)
            await asyncio.sleep(REFUSED_SECONDS)
        finally:
            self._stepping.discard(table.table_id)

    def _refused(self, table: Table, error: Exception) -> None:
        message = f"A setting of another Region cannot be applied here: {error}"
        if table.table_id not in self.problems:
            logger.error("table %s: %s", table.name, message)
        self.problems[table.table_id] = Problem("SettingsRefused", message)


def _may_undo_expiries(agreement: Agreement, member: Member) -> bool:
    """Return whether a member leaves, and may be the last to have wrongly expired items."""
    leaves_with_items = member.state > State.ACTIVE and incomplete.is_full(agreement, member)
    return leaves_with_items and time_to_live.has_changed(agreement)
