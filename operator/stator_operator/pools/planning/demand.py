"""How many pods each zone needs, now and over the last hours. Pure.

In: what the supervisor says of its nodes, every few seconds. Out: a `History`, which
`auto_scaling.py` decides by. A demand is what a zone's pods use together, divided by the target of
one pod. So it stays the same when pods come or go, and a decision does not change its own cause.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable
from dataclasses import dataclass, field
from typing import Final

from stator_operator.pools.observation import ObservedNode, ObservedPool
from stator_operator.resources.storage_pool import AutoScaling, Pool

SAMPLE_SECONDS: Final = 15.0  # how often a pool that sizes itself is looked at
SAMPLE_SECONDS_MIN: Final = 4.0
SAMPLE_SECONDS_MAX: Final = 30.0  # no sample stands for longer
GAP_SECONDS_MAX: Final = 120.0  # a supervisor is replaced in less
# An idle pod takes about the CPU time of so many operations a second.
IDLE_OPERATIONS: Final = 100.0
# So much of its nodes' files must show on a shared disk. Their sizes are up to a minute old.
SHARED_FILES_MIN: Final = 0.75


@dataclass(frozen=True, slots=True, order=True)
class Demand:
    """So many pods would be at their target. `cause`: the figures, for people."""

    pods: float = 0.0
    cause: str = ""


@dataclass(frozen=True, slots=True)
class Sample:
    """The demands by zone at one time. It stands for the `seconds` before."""

    at: float
    seconds: float
    load: dict[str, Demand]
    disk: dict[str, Demand]


@dataclass(frozen=True, slots=True)
class History:
    """Samples, the oldest first. `whole_since`: since when none is missing, nor a zone in one.

    `before_moves`: by zone its cores and operations when no replica was being copied.
    """

    samples: tuple[Sample, ...] = ()
    whole_since: float | None = None
    before_moves: dict[str, tuple[float, float]] = field(default_factory=dict)

    def load_reached(self, zone: str, seconds: float, since: float) -> Demand:
        """Return the greatest load that a zone has had for so many seconds in all."""
        recent = [(each.load[zone], each.seconds) for each in self.samples if each.at > since]
        for demand, lasted in sorted(recent, reverse=True):
            seconds -= lasted
            if seconds <= 0:
                return demand
        return Demand()

    def seconds_over(self, zone: str, pods: float) -> float:
        """Return for how long in all a zone's load has needed more than so many pods."""
        return sum(each.seconds for each in self.samples if each.load[zone].pods > pods)

    def fullest(self, zone: str) -> float:
        """Return the most pods that a zone's data has needed."""
        return max((each.disk[zone].pods for each in self.samples), default=0.0)


def sampled(history: History, pool: Pool, observed: ObservedPool, now: float) -> History:
    """Return the history with a sample of what is seen `now`, in epoch seconds."""
    scaling = pool.auto_scaling
    assert scaling is not None
    last = history.samples[-1] if history.samples else None
    if last is not None and (now < last.at or last.load.keys() != set(pool.zones)):
        history, last = History(), None
    passed = 0.0 if last is None else now - last.at
    if observed.nodes is None or (last is not None and passed < SAMPLE_SECONDS_MIN):
        return history
    heard = [each for each in observed.nodes if each.is_heard]
    load, disk, before_moves = {}, {}, {}
    # A further pod would bring no room to a disk that the pods share already.
    sharing = {each.node_id for group in shared_disks(heard) for each in group}
    for zone in pool.zones:
        nodes = [each for each in heard if each.zone == zone]
        cores = sum(each.cores for each in nodes)
        operations = sum(each.operations_per_second for each in nodes)
        before_moves[zone] = cores, operations
        if observed.moving:
            at_target = min(cores, pool.pods_in(zone) * scaling.target_cores)
            before_moves[zone] = history.before_moves.get(zone, (at_target, operations))
            cores = min(cores, _without_copying(*before_moves[zone], operations))
        load[zone] = _load(scaling, zone, cores, operations)
        fullness = [fullness_of(each) for each in nodes if each.node_id not in sharing]
        disk[zone] = _disk(scaling, zone, fullness)
    whole_since = None
    if {each.zone for each in heard} >= set(pool.zones):
        goes_on = history.whole_since is not None and passed <= GAP_SECONDS_MAX
        whole_since = history.whole_since if goes_on else now
    kept = [each for each in history.samples if each.at > now - scaling.scale_in_seconds]
    sample = Sample(now, min(passed, SAMPLE_SECONDS_MAX), load, disk)
    return History((*kept, sample), whole_since, before_moves)


def _without_copying(cores_before: float, operations_before: float, operations: float) -> float:
    """Return the most cores that clients can account for while replicas are copied.

    Without this bound, a drain would undo itself by its own cost.
    """
    growth = (operations + IDLE_OPERATIONS) / (operations_before + IDLE_OPERATIONS)
    return cores_before * max(1.0, growth)


def _load(scaling: AutoScaling, zone: str, cores: float, operations: float) -> Demand:
    text = f"zone {zone} takes {cores:.2f} cores, and a pod is to take {scaling.target_cores:.2f}"
    demand = Demand(cores / scaling.target_cores, text)
    if (target := scaling.target_operations) is None:
        return demand
    text = (
        f"zone {zone} serves {operations:.0f} operations a second, and a pod is to serve {target}"
    )
    return max(demand, Demand(operations / target, text))


def _disk(scaling: AutoScaling, zone: str, fullness: list[float]) -> Demand:
    mean = sum(fullness) / max(1, len(fullness))
    text = (
        f"the volumes of zone {zone} are {mean:.0%} full, and are to be {scaling.target_disk:.0%}"
    )
    return Demand(sum(fullness) / scaling.target_disk, text)


def shared_disks(nodes: Iterable[ObservedNode]) -> list[list[ObservedNode]]:
    """Return the groups of nodes whose volumes take from the same free space, as on kind.

    Directories with quotas lie on one file system too. But each of them sees only its own files as
    used, whereas a disk that is really shared shows everybody's.
    """
    by_disk = defaultdict(list)
    for node in nodes:
        if node.is_heard and node.disk_id:
            by_disk[node.disk_id].append(node)
    return [
        group
        for group in by_disk.values()
        if len(group) > 1
        and min(each.disk_bytes - each.free_bytes for each in group)
        >= SHARED_FILES_MIN * sum(each.folder_bytes for each in group)
    ]


def fullness_of(*nodes: ObservedNode) -> float:
    """Return how much of their room these nodes of one disk have filled.

    Other programs' files are neither room nor data: a new pod would take over none of them.
    """
    own = sum(max(each.used_bytes, each.folder_bytes) for each in nodes)
    return own / max(1, own + min(each.free_bytes for each in nodes))
