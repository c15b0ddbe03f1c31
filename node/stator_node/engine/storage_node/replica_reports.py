"""Reports a pod's replicas, as deltas since the version that the caller knows.

`ReportedReplica` has their types. A pod may have thousands of replicas. One whose *description*
(leader, range, members, table) has changed is news, and goes to every caller at once. *Figures*
(log indexes, cursors, sizes, rates) go only to callers that ask for them (`report_deltas.py`).
Replicas take turns at renewing them, so that reports cost the same however many are busy. A caller
that knows no version gets all current figures. Invariant: a caller that keeps what it was sent, and
drops what is no longer held, has all that it has asked for as of the last answer.
"""

from __future__ import annotations

import secrets
from collections import deque
from dataclasses import asdict, astuple, dataclass
from itertools import islice
from typing import Any, Final

import orjson

from stator_core.engine.partitions import descriptor as partition_descriptor
from stator_core.engine.partitions.state import PartitionState, cursors_to_json
from stator_core.engine.system_partition.records import SYSTEM_IDENTIFIER
from stator_core.json_types import Members
from stator_core.model.feeds import stream_shards
from stator_core.model.tables import table
from stator_node.engine.cluster_client.report_deltas import CHANGES, FIGURES, VersionedMembers
from stator_node.engine.cluster_client.view import (
    EXCLUDED,
    LOG_ROUND,
    SOURCES_OF,
    STORED_LEVEL,
    SUPERVISORS,
    UNREACHED,
)
from stator_node.engine.feeds.cluster_expiries import ClusterExpiries
from stator_node.engine.feeds.feed_maintenance import has_delivered, oldest_change
from stator_node.engine.feeds.index_feeder import IndexFeeder
from stator_node.engine.feeds.read_positions import ReadPositions
from stator_node.engine.replicas.hosted_replica import HostedReplica
from stator_node.engine.replicas.replica_host import ReplicaHost
from stator_node.engine.storage_node.partition_load import PartitionLoads

Version = tuple[str, int]  # the name of a series of reports, and a number in it
FIGURES_PER_SECOND: Final = 40  # replicas that are described again for their figures alone
FIGURES_AT_ONCE: Final = 20
# Only the active replicas are examined each time. The quiet ones take turns, which come round in
# about TURNS_PER_ROUND turns.
TURNS_PER_ROUND: Final = 30
FEW_REPLICAS: Final = 8  # So many are all examined each time.
MANY_REPLICAS: Final = 300  # With more, the turns of a few seconds do not fit into one look.
LOOKS_AT_ONCE_MIN, LOOKS_AT_ONCE = 2, 100
TURN_MILLISECONDS: Final = 240
UNUSED_ROUNDS: Final = 12  # A replica that `_is_unused` takes its turn once in so many rounds.
# A replica is reported at once after this many entries, because the planner judges copies by them.
ENTRIES_UNREPORTED_MAX: Final = 250
UNASKED_SECONDS: Final = 2.0  # between two looks at the figures, while no caller wants them
KEEPS_UP: Final = "keeps_up"
# Gateways act on these members at once.
POD_NEWS: Final = SUPERVISORS, EXCLUDED, STORED_LEVEL, UNREACHED, LOG_ROUND, SOURCES_OF


@dataclass(frozen=True, slots=True)
class ReportEntry:
    """One replica's part of the report, and what `_facts` and `_signature` returned for it."""

    version: int  # in which the description last changed
    description: Members
    figures: VersionedMembers
    facts: tuple[Any, ...] | None
    signature: tuple[Any, ...] | None
    state: PartitionState
    of_state: Members  # It takes most of a description's time, and seldom changes.
    is_unused: bool


class ReplicaReports:
    """The reports since one pod started. Versions count the looks that found a change."""

    def __init__(
        self,
        host: ReplicaHost,
        loads: PartitionLoads,
        positions: ReadPositions,
        feeder: IndexFeeder,
        expiries: ClusterExpiries,
    ) -> None:
        self._host = host
        self._loads = loads
        self._positions = positions
        self._feeder = feeder
        self._expiries = expiries
        self._name = secrets.token_hex(8)
        self._version = 0
        self._went = 0  # the last version in which a replica went away
        self._news = 0  # the last version in which more than figures changed
        self._pod = VersionedMembers()
        self._said: dict[int, ReportEntry] = {}
        self._turns: deque[int] = deque()  # the replicas that have not had their turn yet
        self._round = 0
        # Unused replicas that have worked. Their log indexes wait for their turn, or for a caller
        # that does not long-poll.
        self._put_off: set[int] = set()
        self._due: dict[int, None] = {}  # whose figures are looked at next, in this order
        self._figures_allowed = float(FIGURES_AT_ONCE)
        self._looked_at = self._turn_at = host.now()
        self._dropped: set[int] = set()  # since the last look
        host.on_dropped.append(self._note_dropped)

    def look(self, known: Version | None, *, with_figures: bool) -> None:
        """Find what has changed, for a caller that knows this version."""
        is_new = known is None or known[0] != self._name
        if is_new or with_figures:
            self._look(at_all_figures=is_new, is_held=False)
        else:
            self.look_for_news()
            self.look_unless_within(UNASKED_SECONDS)

    def look_for_news(self) -> None:
        """Examine the facts of the replicas that have worked. Their figures wait for `look`."""
        active, partitions = self._host.take_active(), self._host.partitions
        for partition_id in active:
            said, hosted = self._said.get(partition_id), partitions.get(partition_id)
            if said and hosted and said.is_unused and _keeps_up(hosted):
                self._put_off.add(partition_id)
            else:
                self._due[partition_id] = None
        if len(partitions) <= FEW_REPLICAS:
            active.update(partitions)
        version, dropped, self._dropped = self._version + 1, self._dropped, set()
        for partition_id in active | dropped:
            self._look_at(partition_id, version, at_figures=False)

    def _note_dropped(self, partition_id: int) -> None:
        if partition_id in self._said:
            self._dropped.add(partition_id)

    @property
    def is_behind(self) -> bool:
        """Whether one look for each held report would be too few to keep the figures current."""
        return len(self._due) >= FIGURES_AT_ONCE or len(self._said) > MANY_REPLICAS

    def look_unless_within(self, seconds: float) -> None:
        if self._host.now() - self._looked_at >= seconds * 1000:
            self._look(at_all_figures=False, is_held=True)

    def note_news(self) -> None:
        """Note that the pod has other news than of its replicas."""
        self._version = self._news = self._version + 1

    def note_pod(self, members: Members, *, is_whole: bool) -> None:
        """Note the present values of some or all members that describe the pod itself."""
        note = self._pod.replace if is_whole else self._pod.update
        note(members, self._version + 1)
        if self._pod.version > self._version:
            self._version = self._pod.version
            self._news = max(self._news, self._pod.version_of(POD_NEWS))

    def has_news(self, known: Version) -> bool:
        """Return whether a look has found more than figures changed since that version."""
        return known[0] != self._name or known[1] < self._news

    def since(self, known: Version | None, known_figures: int | None) -> Members:
        """Return what has changed between version `known` and the last look, or else everything.

        If a replica has gone, `held` lists the ids of all that are still here.
        """
        if known is None or known[0] != self._name:
            return {**self._pod.whole(), "partitions": [], **self._listing([*self._said], -1)}
        return self._short_form(known[1], known_figures)

    def _short_form(self, known: int, known_figures: int | None) -> Members:
        said = self._said.items()
        changed = [key for key, it in said if it.version > known] if self._news > known else []
        members = self._listing(changed, known) | {CHANGES: self._pod.changes_since(known)}
        if known_figures is not None:
            members[FIGURES] = {
                str(partition_id): each.figures.changes_since(known_figures)
                for partition_id, each in said
                if each.figures.version > known_figures and each.version <= known
            }
        return members

    def _listing(self, partition_ids: list[int], known: int) -> Members:
        """Return the members that list these replicas whole, and that show which have gone."""
        members: Members = {"book": [self._name, self._version]}
        for partition_id in partition_ids:
            said = self._said[partition_id]
            name = "system" if said.state.table.identifier == SYSTEM_IDENTIFIER else "partitions"
            members.setdefault(name, []).append(said.description | said.figures.whole())
        if self._went > known:
            members["held"] = list(self._said)
        return members

    def all(self) -> list[Members]:
        """Return a fresh description of every table's replica that has a state."""
        return [
            self._describe(each, self._of_state(each.state)) | self._figures(each, each.state)
            for each in tuple(self._host.partitions.values())
            if each.state and each.state.table.identifier != SYSTEM_IDENTIFIER
        ]

    def _look(self, *, at_all_figures: bool, is_held: bool) -> None:
        version, partitions, now = self._version + 1, self._host.partitions, self._host.now()
        self.look_for_news()
        if not is_held:
            self._due |= dict.fromkeys(self._put_off)
            self._put_off.clear()
        self._due |= dict.fromkeys(self._loads.measured)
        self._loads.measured.clear()
        if len(partitions) <= FEW_REPLICAS:
            self._due |= dict.fromkeys(partitions)
        for partition_id in partitions if at_all_figures else ():
            self._look_at(partition_id, version, at_figures=True)
        self._take_turns(version, now)
        self._looked_at = now

    def _take_turns(self, version: int, now: int) -> None:
        """Renew the figures of as many replicas as the time since the last look allows."""
        earned = (now - self._looked_at) * FIGURES_PER_SECOND / 1000
        self._figures_allowed = min(FIGURES_AT_ONCE, self._figures_allowed + earned)
        partitions = self._host.partitions
        if turns := (now - self._turn_at) // TURN_MILLISECONDS:
            self._turn_at, share = now, max(LOOKS_AT_ONCE_MIN, len(partitions) // TURNS_PER_ROUND)
            for _ in range(min(len(partitions), turns * share, LOOKS_AT_ONCE)):
                if not self._turns:
                    self._turns, self._round = deque(partitions), self._round + 1
                if self._needs_turn(partition_id := self._turns.popleft()):
                    self._due[partition_id] = None
                elif partitions[partition_id].raft.leads:
                    self._look_at(partition_id, version, at_figures=False)
        for partition_id in list(islice(self._due, LOOKS_AT_ONCE)):
            if self._figures_allowed < 1:
                return
            del self._due[partition_id]
            self._figures_allowed -= self._look_at(partition_id, version, at_figures=True)

    def _needs_turn(self, partition_id: int) -> bool:
        """Return whether a replica's figures may have changed though its Raft has done nothing."""
        hosted, said = self._host.partitions.get(partition_id), self._said.get(partition_id)
        if hosted is None or said is None or said.facts is None or not said.is_unused:
            return True
        return (partition_id + self._round) % UNUSED_ROUNDS == 0 or not self._is_unused(hosted)

    def _is_unused(self, hosted: HostedReplica) -> bool:
        """Return whether a replica keeps up, has hardly any clients and runs no feed consumers."""
        state = hosted.state
        if state is None or not _keeps_up(hosted) or (state.cursors and hosted.raft.leads):
            return False
        return self._loads.is_slight(hosted) and self._positions.of(hosted.partition_id) is None

    def _look_at(self, partition_id: int, version: int, *, at_figures: bool) -> bool:
        """Describe a replica again if it has changed. Return whether only its figures had."""
        hosted, said = self._host.partitions.get(partition_id), self._said.get(partition_id)
        if hosted is None or hosted.state is None:
            self._put_off.discard(partition_id)
            if self._said.pop(partition_id, None) is not None:
                self._version = self._went = self._news = version
        elif said is None or said.facts is None or said.facts != self._facts(hosted):
            self._renew(hosted, version)
        elif at_figures and (said.signature is None or said.signature != self._signature(hosted)):
            self._renew(hosted, version)
            return True
        return False

    def _renew(self, hosted: HostedReplica, version: int) -> None:
        state, said = hosted.state, self._said.get(hosted.partition_id)
        assert state is not None
        of_state = self._of_state(state)
        description, present = self._describe(hosted, of_state), self._figures(hosted, state)
        figures = VersionedMembers() if said is None else said.figures
        figures.replace(present, version)
        self._version = max(self._version, figures.version)
        if said is None or said.description != description:
            self._version = self._news = version
        else:
            version = said.version
        facts, signature = self._facts(hosted), self._signature(hosted)
        self._said[hosted.partition_id] = ReportEntry(
            version, description, figures, facts, signature, state, of_state, KEEPS_UP in present
        )

    def _facts(self, hosted: HostedReplica) -> tuple[Any, ...] | None:
        """Return what renews the entry at once if it changes. None, in a merge, means all."""
        raft, state = hosted.raft, hosted.state
        if state is None or state.frozen_for is not None:
            return None
        return (
            state,
            raft.term,
            raft.leader,
            hosted.may_write,
            hosted.rebuilding,
            hosted.log.applied // ENTRIES_UNREPORTED_MAX,
            hosted.scrubbed,
            hosted.range_since,
        )

    def _signature(self, hosted: HostedReplica) -> tuple[Any, ...] | None:
        """Return a signature of a quiet replica's figures, or None if the replica is awake."""
        raft, state = hosted.raft, hosted.state
        if not raft.quiesced or state is None or hosted.rebuilding:
            return None
        return (
            hosted.log.applied,
            raft.last_index,
            [peer.match for peer in raft.state.others],
            self._loads.sign(hosted),
            self._positions.of(hosted.partition_id),
            raft.leads and self._feeder.lags(hosted.partition_id, state.table),
            raft.leads and self._expiries.report(hosted),
        )

    def _of_state(self, state: PartitionState) -> Members:
        """Return the members that depend on the partition's state alone."""
        said = self._said.get(state.descriptor.partition_id)
        if said is not None and said.state is state:
            return said.of_state
        if said is not None and said.state.table is state.table:  # as whenever a cursor moves
            described = said.of_state["table"]
        else:
            described = table.to_json(state.table)
        return {
            "descriptor": partition_descriptor.to_json(state.descriptor),
            "table": described,
            "description_epoch": state.description_epoch,
            "shards": stream_shards.to_json(state.shards),
            "frozen_for": None if state.frozen_for is None else astuple(state.frozen_for),
            "absorbed": sorted(state.absorbed),
        }

    def _describe(self, hosted: HostedReplica, of_state: Members) -> Members:
        raft, since = hosted.raft, hosted.range_since
        members: Members = {
            **of_state,
            "replica_id": hosted.replica_id,
            "leads": raft.leads,
            "serves": hosted.may_write,
            "term": raft.term,
            "leader": hosted.node_of(raft.leader),
            "range_since": None if since is None else since - self._host.started_at,
            "is_durably_frozen": hosted.applying.is_durably_frozen,
        }
        if hosted.rebuilding:
            members["rebuilding"] = True
        return members

    def _figures(self, hosted: HostedReplica, state: PartitionState) -> Members:
        raft = hosted.raft
        members: Members = {
            "applied": hosted.log.applied,
            "last": raft.last_index,
            "quiet": raft.quiesced,
            "followers": cursors_to_json(state.cursors),
            "scrubbed": None if hosted.scrubbed is None else asdict(hosted.scrubbed),
            "read": self._positions.report(hosted.partition_id),
            **self._loads.of(hosted),
        }
        if self._is_unused(hosted):
            members[KEEPS_UP] = True
        if hosted.rebuilding and hosted.arrival is not None:
            members["receiving"] = asdict(hosted.arrival.report(self._host.now()))
        if raft.leads:
            members |= self._led(hosted)
        return members

    def _led(self, hosted: HostedReplica) -> Members:
        """Return what only a leader knows."""
        state = hosted.state
        assert state is not None
        lags = self._feeder.lags(hosted.partition_id, state.table)
        members: Members = {
            "oldest_change": oldest_change(hosted) if state.shards else None,
            "peers": {str(peer.replica): peer.match for peer in hosted.raft.state.others},
            "index_lags": orjson.loads(orjson.dumps(lags)),
            "time_to_live": self._expiries.report(hosted),
        }
        if state.frozen_for is not None:
            members["has_delivered"] = has_delivered(self._host.store, state)
        return members


def _keeps_up(hosted: HostedReplica) -> bool:
    return not hosted.rebuilding and hosted.log.applied == hosted.raft.last_index


def known_version(asked: bytes) -> Version | None:
    """Return the report series and version that a request knows, or None. Raises ValueError."""
    members = orjson.loads(asked) if asked else None
    if members is None:
        return None
    try:
        name, version = members["book"]
        if not isinstance(members.get(FIGURES), int | None):
            raise ValueError(f"figures are asked for since {members[FIGURES]!r}")
        return str(name), int(version)
    except (KeyError, TypeError) as error:
        raise ValueError(f"a report is asked for since {members!r}") from error
