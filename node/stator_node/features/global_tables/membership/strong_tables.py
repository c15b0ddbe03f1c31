"""Reconciles each strong table by the core's `membership/strong.py`, and reports its log's status.

Every step follows from the descriptor, so a restart goes on where this stopped.
"""

from __future__ import annotations

import asyncio
import logging
from contextlib import suppress

from stator_core.errors import DynamoDBError
from stator_core.features.global_tables.membership import membership, strong
from stator_core.json_types import Members
from stator_core.model.replicas.agreement import Agreement, Member, State
from stator_core.model.tables.table import Table
from stator_node.features.global_tables.membership import advice
from stator_node.features.global_tables.membership.context import (
    Problem,
    RegionsContext,
    answering,
)
from stator_node.pending import Tasks

logger = logging.getLogger(__name__)

NOT_EMPTY = "NotEmpty"
AGAIN_SECONDS = 0.2
REFUSED_SECONDS = 5.0


class StrongTables:
    def __init__(self, context: RegionsContext, tasks: Tasks) -> None:
        self._context = context
        self._tasks = tasks
        self._busy: set[str] = set()  # own keys

    def advance(self, table: Table, agreement: Agreement) -> None:
        """Take the next step of a strong table's member. Raises StorageFailed."""
        context, me, why = self._context, agreement.me, membership.ALONE
        is_ready = table.status == "ACTIVE"
        # Until all have reported the group, an old report would pass for the way back to plain.
        if me.state is State.FILLING and (me.is_made or not is_ready):
            agreement.move(me.key, State.FILLED if is_ready else me.state)
        elif me.state is State.FILLED:
            if strong.may_begin(agreement):
                agreement.move(me.key, State.ACTIVE if is_ready else me.state)
            elif strong.wants_to_withdraw(agreement) and self._is_agreed(agreement):
                strong.withdraw(agreement)
        elif me.state is State.ACTIVE and agreement.get("sealed") == me.key:
            if self._is_agreed(agreement):
                agreement.move(me.key, State.GONE)
                why = strong.kept(agreement)
        elif me.key not in self._busy:
            self._busy.add(me.key)
            self._tasks.start(self._work(table.name, me.key))
        context.save(table, agreement, why)

    def _is_agreed(self, agreement: Agreement) -> bool:
        """Return whether every member that is not given up knows the same, or does not exist."""
        digest, lost = agreement.digest(), strong.given_up(agreement) or ()
        links = (self._context.links[it.key] for it in agreement.others() if it.region not in lost)
        return all(digest in each.answers for each in links)

    async def _work(self, name: str, key: str) -> None:
        own = self._context.links[key]
        try:
            with answering():
                if found := self._context.replica(name, key):
                    await self._step(*found)
            own.trouble = None
        except DynamoDBError as error:
            own.trouble, own.region_log = Problem("NotReady", str(error)), None
            await asyncio.sleep(AGAIN_SECONDS if error.http_status >= 500 else REFUSED_SECONDS)
        finally:
            self._busy.remove(key)

    async def _step(self, table: Table, agreement: Agreement) -> None:
        context, me = self._context, agreement.me
        if me.state is State.FILLING:
            await self._check(table, me.key)
        elif me.state is State.DELETING:
            await context.request("DeleteTable", {"TableName": table.name})
        else:
            if not table.is_witness and (lost := strong.given_up(agreement)) is not None:
                await self._seal(table, me, lost)
            if found := context.replica(table.name, me.key):
                context.links[me.key].region_log = await context.replicating.region_logs.state(
                    found[0]
                )

    async def _check(self, table: Table, key: str) -> None:
        context = self._context
        is_empty = await context.replicating.region_logs.is_empty(table)
        found = context.replica(table.name, key)
        if found is None or found[1].me.state is not State.FILLING:
            return
        found[1].move(key, State.FILLED if is_empty else State.GONE)
        context.save(*found)
        if not is_empty:
            context.failures[table.table_id] = Problem(
                NOT_EMPTY,
                "Only an empty table can become a global table with MultiRegionConsistency set to "
                f"STRONG. The one in {context.region} has items, or remembers deleted ones: use a "
                "new table.",
            )

    async def _seal(self, table: Table, me: Member, lost: list[str]) -> None:
        context, first = self._context, None
        with suppress(DynamoDBError):  # The log's state says why.
            first = await context.replicating.region_logs.seal(table)
        found = context.replica(table.name, me.key)
        if found is None or found[1].me.state is not State.ACTIVE:
            return
        table, agreement = found
        if first == me.region:
            agreement.put("sealed", me.key, context.clock.now())
            for each in agreement.others():
                agreement.move(each.key, State.DELETING)
        elif first in lost or len(lost) > 1:
            # Another one may do the same, or have more writes, so nobody is deleted.
            agreement.move(me.key, State.GONE)
            if first is None:
                logger.warning("table %s goes on alone, and may lack answered writes", table.name)
                table = strong.alone(table, agreement, lost, context.clock.now())
        context.save(table, agreement)


def receive_end(
    context: RegionsContext, table: Table, agreement: Agreement, member: Member, word: Members
) -> None:
    """Handle another Region's answer that it does not have this member."""
    me, link = agreement.me, context.links[member.key]
    has_namesake = word["end"] == "parted" or word.get("namesake") is True
    missing = advice.replica_missing(table, member.region, has_namesake=has_namesake)
    if me.state is State.FILLED and me.source == member.key:
        # The founder may have been lost after it began the table with the third member.
        strong.note_founder_missing(agreement, context.clock.now())
        link.trouble = missing
    elif me.state < State.ACTIVE and me.source in ("", member.key):
        strong.withdraw(agreement)
        if not me.source:
            why = word.get("why") if word["end"] == "refused" else "Its table has items or is gone"
            message = f"{member.region} has not joined the strong table: {why}"
            context.failures[table.table_id] = Problem("Refused", message)
    elif me.state is State.ACTIVE and word.get("why") == strong.kept(agreement):
        agreement.move(me.key, State.DELETING)
    elif member.state <= State.ACTIVE:
        link.trouble = missing
    context.save(table, agreement)


def shown(context: RegionsContext, agreement: Agreement) -> Members:
    """Return what a strong table adds to the answer of StatorDescribeReplication."""
    members: Members = {"Consistency": "STRONG", "Witness": strong.group_of(agreement).witness}
    if region_log := context.links[agreement.own].region_log:
        members |= {"Leader": region_log.leader, "KeptEntries": region_log.kept}
    return {name: value for name, value in members.items() if value is not None}


def problem_of(context: RegionsContext, agreement: Agreement) -> Problem | None:
    own = context.links[agreement.own]
    if agreement.me.state is State.DELETING and own.trouble:
        return Problem("Ended", f"This replica is closed and to be deleted: {own.trouble.message}")
    if (region_log := own.region_log) is None:
        return own.trouble
    if region_log.is_lost:
        return Problem(
            "LogLost",
            "This Region was put back from a copy, and takes part no more. "
            f"Send its clients to another replica. Giving up {context.region} there leaves that "
            "one as a plain table. If no other replica is left, give up both other Regions here",
        )
    if region_log.sealed_by:
        return Problem(
            "Sealed",
            f"{region_log.sealed_by} is ending the table, and no write is taken meanwhile. If this "
            "lasts, give up the Region that is lost",
        )
    if region_log.leader is None and strong.given_up(agreement) is not None:
        return Problem(
            "NoQuorum",
            "This Region was told to end the table, which cannot be taken back: the other replicas "
            "are deleted as soon as one Region answers. If both are lost for good, give both up",
        )
    if region_log.leader is None:
        return Problem(
            "NoQuorum",
            "Writes and strong reads need two Regions. Bring another back, or resume its link. If "
            "both are lost for good, give both up: answered writes may then be missing",
        )
    return None
