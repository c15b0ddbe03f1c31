"""Plans a recovery from the nodes' surveys: what is lost, and which tables are copied.

A plan changes nothing, and depends on the surveys alone.
"""

from __future__ import annotations

import hashlib
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from enum import StrEnum
from typing import Final, NamedTuple

from stator_core.engine.system_partition import birth
from stator_core.engine.system_partition.records import (
    SYSTEM_IDENTIFIER,
    SYSTEM_NAME,
    SYSTEM_PARTITION,
    TOKENS_NAME,
    TOKENS_START,
)
from stator_core.features.quorum_recovery import copies, recovery, sources
from stator_core.features.quorum_recovery.losses import Loss, Losses, LostNode
from stator_core.features.quorum_recovery.recovery import Recovery, Scope, Seal
from stator_core.features.quorum_recovery.sources import Source
from stator_core.features.quorum_recovery.survey import Condition, Survey, Survivor
from stator_core.model.tables.table import Table

OF_DELETED: Final = " (deleted)"


class Outcome(StrEnum):
    COPIED = "COPIED"
    KEPT = "KEPT"  # It is copied, and becomes a kept table, because it did not serve.
    LEFT_OUT = "LEFT_OUT"


class TablePlan(NamedTuple):
    table: Table
    sources: Sequence[Source]
    serves: bool
    lacks_key: bool
    outcome: Outcome

    @property
    def gaps(self) -> list[tuple[str, str]]:
        """The ranges of keys that no survivor has."""
        return [(source.start, source.end) for source in self.sources if not source.newest]

    @property
    def size(self) -> int:
        return sum(source.size for source in self.sources)


class NamedLoss(NamedTuple):
    name: str
    identifier: int
    loss: Loss
    table: Table | None = None  # None for the system partition and the tokens' home


@dataclass(frozen=True, slots=True)
class Plan:
    """`surveys` are of the incarnation that is recovered. `others` are of any other, or unborn."""

    scope: Scope
    accepts_empty: bool
    surveys: Sequence[Survey]
    others: Sequence[Survey]
    lost_nodes: Sequence[LostNode]
    losses: Sequence[NamedLoss]
    tables: Sequence[TablePlan]
    recoveries: Sequence[Recovery]
    accepts_outdated: bool = False

    @property
    def plan_id(self) -> str:
        """A digest of what a person is shown, so that a confirmation is for that alone."""
        lost = [(named.name, named.loss.range, _place(named.loss)) for named in self.losses]
        nodes = [node.node_id for node in self.lost_nodes]
        earlier = [known.plan_id for known in self.recoveries], self.given_up
        tables = [(each.table.identifier, each.outcome, each.gaps) for each in self.tables]
        shown = self.surveys[0].incarnation, nodes, lost, tables, earlier, self.accepts_empty
        return hashlib.sha256(repr(shown).encode()).hexdigest()[: recovery.PLAN_ID_DIGITS]

    @property
    def given_up(self) -> tuple[str, ...]:
        """The recoveries that have replaced this pool. The plan goes back to before them."""
        return tuple(known.plan_id for known in self.recoveries if known.replaces_pool)

    @property
    def copied(self) -> list[TablePlan]:
        return [planned for planned in self.tables if planned.outcome is not Outcome.LEFT_OUT]

    @property
    def nodes_needed(self) -> int:
        """The pool's size, without the empty nodes that have joined it since the loss."""
        return len(self.lost_nodes) + sum(bool(survey.survivors) for survey in self.surveys)

    @property
    def bytes_needed(self) -> int:
        """The room that the copies and their indexes take in each zone.

        Items are stored compressed, so they count for no more than their node's files.
        """
        replicas = [survivor for survey in self.surveys for survivor in survey.survivors]
        all_items = sum(survivor.size for survivor in replicas)
        all_files = sum(survey.folder_bytes for survey in self.surveys)
        size = sum(planned.size for planned in self.copied)
        wanted = {
            index.identifier for planned in self.copied for index in planned.table.global_indexes
        }
        of_indexes = {
            survivor.partition_id: survivor.size
            for survivor in replicas
            if survivor.descriptor.table_identifier in wanted
        }
        size += sum(of_indexes.values())
        return size * all_files // all_items if 0 < all_files < all_items else size

    def confirmed(self, now: float, by: str, *, is_audited: bool) -> Recovery:
        tables = {planned.table.identifier for planned in self.copied}
        of_tokens = [named.loss.partition_id for named in self.losses if named.name == TOKENS_NAME]
        indexes = {
            named.identifier
            for named in self.losses
            if named.table is not None and named.identifier != named.table.identifier
        }
        read = tables | {SYSTEM_IDENTIFIER} if self.scope is Scope.POOL else tables
        holders = {
            survivor.node_id
            for survey in self.surveys
            for survivor in survey.survivors
            if survivor.descriptor.table_identifier in read
        }
        whole = Recovery(
            self.plan_id,
            self.scope,
            self.surveys[0].incarnation,
            now,
            by,
            is_audited,
            self.accepts_empty,
            tables=tuple(sorted(tables)),
            source_nodes=tuple(sorted(holders)),
            nodes_needed=self.nodes_needed,
            bytes_needed=self.bytes_needed,
        )
        if self.scope is Scope.POOL:
            return replace(whole, given_up=self.given_up)
        return replace(
            whole,
            indexes=tuple(sorted(indexes)),
            token_partitions=tuple(filter(None, of_tokens)) if of_tokens else None,
        )


def plan(
    all_surveys: Sequence[Survey], *, accepts_empty: bool, accepts_outdated: bool = False
) -> Plan | None:
    """Plan for the latest incarnation that has served. Return None if no node has one."""
    served = [survey for survey in all_surveys if survey.incarnation and not survey.is_provisional]
    if not served:
        return None
    incarnation = max(survey.incarnation for survey in served)
    surveys = [survey for survey in served if survey.incarnation == incarnation]
    surveys.sort(key=lambda survey: survey.node_id)
    others = [survey for survey in all_surveys if survey.incarnation != incarnation]
    known = recovery.furthest(stored for survey in surveys for stored in survey.recoveries)
    recoveries, losses = list(known.values()), Losses(surveys)

    of_system = [_of_system(loss) for loss in losses.of(SYSTEM_IDENTIFIER)]
    is_sealed = any(stored.holds(None) for stored in recoveries)
    is_whole = is_sealed or any(named.name == SYSTEM_NAME for named in of_system)
    sealed = {table for stored in recoveries if not stored.has_ended for table in stored.tables}
    tables = tables_of(surveys)
    serving = copies.serving_identifiers(tables)
    named_losses, planned = of_system, []
    for table in tables if is_whole else (t for t in tables if t.identifier not in sealed):
        serves, own = table.identifier in serving, _losses_of(table, losses)
        name = table.name if serves else table.name + OF_DELETED
        named_losses += (NamedLoss(name, table.identifier, loss, table) for loss in own)
        if own or is_whole:
            held = losses.survivors.get(table.identifier, [])
            planned.append(table_plan(table, held, serves=serves, accepts_empty=accepts_empty))
        else:
            named_losses += _of_indexes(table, name, losses)
    scope = Scope.POOL if is_whole else Scope.TABLES if named_losses else Scope.NONE
    return Plan(
        scope,
        accepts_empty,
        surveys,
        others,
        losses.nodes,
        named_losses,
        planned,
        recoveries,
        accepts_outdated,
    )


def tables_of(surveys: Sequence[Survey]) -> list[Table]:
    """Return the latest description of each table that one incarnation's nodes know."""
    by_node = {survey.node_id: survey for survey in surveys}
    holders = [
        survivor
        for survey in surveys
        for survivor in survey.survivors
        if survivor.partition_id == SYSTEM_PARTITION and survivor.condition is Condition.WHOLE
    ]
    newest = by_node[sources.newest_first(holders)[0].node_id] if holders else Survey("")
    described = (table for survey in surveys for table in survey.described)
    return copies.latest_tables(newest.catalog, newest.next_identifier, described)


def table_plan(
    table: Table, held: Sequence[Survivor], *, serves: bool, accepts_empty: bool
) -> TablePlan:
    """Decide whether a table is copied. A new one of which no node has anything is not."""
    found = sources.sources_of(table.identifier, held)
    has_gaps = not all(source.newest for source in found)
    lacks_key = has_gaps and any(survivor.condition is Condition.KEYLESS for survivor in held)
    is_traceless = not held and (table.status == "CREATING" or not serves)
    if lacks_key or is_traceless or (has_gaps and not accepts_empty):
        return TablePlan(table, found, serves, lacks_key, Outcome.LEFT_OUT)
    return TablePlan(table, found, serves, lacks_key, Outcome.COPIED if serves else Outcome.KEPT)


def under_way(planned: Plan) -> Recovery | None:
    """Return the recovery of the whole pool that forbids another.

    One whose result is silent does not, if the person gives that up: see `Plan.given_up`.
    """
    answering = {survey.incarnation for survey in planned.others}
    for stored in planned.recoveries:
        if stored.holds(None) and (stored.seal is Seal.SEALED or stored.successor in answering):
            return stored
    return None


def rivals(planned: Plan) -> list[str]:
    """Return the incarnations that serve, and were recovered from the same pool as the plan's."""
    own = planned.surveys[0].incarnation
    serving = {survey.incarnation for survey in planned.others if not survey.is_provisional}
    return sorted(other for other in serving if birth.are_siblings(own, other))


def _losses_of(table: Table, losses: Losses) -> list[Loss]:
    """The supervisor itself creates the partitions that a new table lacks."""
    found = losses.of(table.identifier)
    if table.status == "CREATING" and not table.undeletions:
        return found if any(loss.partition_id is not None for loss in found) else []
    return found


def _of_indexes(table: Table, name: str, losses: Losses) -> Iterator[NamedLoss]:
    for index in table.global_indexes:
        found = losses.of(index.identifier) if index.status != "DELETING" else []
        is_new = index.status == "CREATING" and not index.backfilling
        for loss in _with_partition(found) if is_new else found:
            yield NamedLoss(f"{name}/{index.name}", index.identifier, loss, table)


def _with_partition(found: Iterable[Loss]) -> list[Loss]:
    return [loss for loss in found if loss.partition_id is not None]


def _of_system(loss: Loss) -> NamedLoss:
    name = SYSTEM_NAME if loss.range.start < TOKENS_START else TOKENS_NAME
    return NamedLoss(name, SYSTEM_IDENTIFIER, loss)


def _place(loss: Loss) -> tuple[str, int] | None:
    survivor = loss.survivor
    return None if survivor is None else (survivor.node_id, survivor.applied_until)
