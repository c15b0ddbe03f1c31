"""One seed of transactions: a bank, a few seconds of faults, and every promise checked.

The seed says which plot it has. Some leave all to chance; the others bring about what one rule of
the protocol is there for. Called by `test_transactions.py` and `simulate.py`.
"""

from __future__ import annotations

import random
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace

from simulation import cluster_run
from simulation.cluster_run import Report
from simulation.cluster_world import CONSOLE, ClusterWorld, Shape
from simulation.commands import WEIGHTS
from simulation.machines.faults import EVERYTHING, Faults, Rhythm
from simulation.transactions.bank import READS, WRITES
from simulation.transactions.bank_world import BankWorld, Client
from simulation.transactions.targeted_faults import ANY, TargetedFaults
from simulation.workloads import SPREAD, STREAMED
from stator_core.model.tables.table import StreamSpecification

ALL = WRITES | READS
TRANSFERS = {"transfer": 1}
SPREAD_STREAMED = SPREAD.changed(
    stream=StreamSpecification(True, "NEW_AND_OLD_IMAGES"),
    latest_stream_label=STREAMED.latest_stream_label,
)


@dataclass(frozen=True, slots=True)
class Plot:
    """`first` and `second` are the clients of two gateways, the second `distance` s away."""

    seconds: float
    first: Sequence[Client] = ((ALL, 0.06),) * 2
    second: Sequence[Client] = ((ALL, 0.06),) * 2
    distance: float = 0.0
    repeats: float = 0.2
    ambushes: Sequence[tuple[str, str]] = ()
    commands: Mapping[str, float] | None = None
    partitions_max: int = 7  # five at first
    faults: Mapping[str, float] | None = None


PLOTS = {
    "crowd": Plot(
        0.2,
        first=[(ALL, 0.01), (ALL, 0.01), ({"skew": 1}, 0.01)],
        second=[(ALL, 0.005), *[({"skew back": 1}, 0.002)] * 2],
        distance=0.005,
    ),
    "storm": Plot(
        1.5,
        first=[(ALL, 0.12)] * 4,
        second=[(ALL, 0.12)] * 4,
        ambushes=[(ANY, "crash"), (ANY, "doze")],
        commands=WEIGHTS,
        faults=EVERYTHING,
    ),
    "reshaping": Plot(
        1.0,
        first=[({"wide": 1}, 0.002)],
        second=[(ALL, 0.05)],
        repeats=0.5,
        ambushes=[("DECIDE sent", "doze")],
        commands={"split": 1, "merge": 2},
        partitions_max=6,
    ),
    "succession": Plot(
        0.8,
        first=[(TRANSFERS, 0.01), (WRITES, 0.01)],
        ambushes=[("DECIDE sent", each) for each in ("depose", "rebuild", "rebuild")],
        commands={"learner": 1, "change": 3},
    ),
    "sleeper": Plot(
        3.0,
        first=[(TRANSFERS, 0.02)],
        second=[(READS, 0.3)],
        repeats=0,
        ambushes=[("DECIDE sent", "sleep"), ("DECIDE sent", "oversleep")],
    ),
    "orphan": Plot(
        1.6,
        first=[({"wide": 1}, 0.02)],
        second=[(READS, 0.2)] * 5,
        repeats=0,
        ambushes=[("DECIDE heard", "estrange")],
    ),
    "doubt": Plot(
        1.0,
        first=[(TRANSFERS, 0.03)],
        second=[(READS, 0.1)],
        ambushes=[("DECIDE answered", "crash"), ("DECIDE sent", "crash")],
    ),
    "hide and seek": Plot(
        0.8,
        first=[({"hide": 1}, 0.012)],
        second=[({"seek": 1}, 0.01)] * 6,
        distance=0.01,
        repeats=0,
    ),
    "usurper": Plot(
        0.9,
        first=[({"swap": 3, "seek": 1}, 0.02)] * 2,
        second=[({"miss": 1}, 0.02)],
        ambushes=[("READ_TOGETHER sent", "usurp")],
    ),
    "laggard": Plot(
        0.3,
        first=[({"count both": 1}, 0.01)] * 2,
        second=[({"count": 1}, 0.008)] * 3,
        repeats=0.5,
        ambushes=[("DECIDE answered", "lag")],
    ),
}


def plot_of(seed: int) -> str:
    return list(PLOTS)[seed % len(PLOTS)]


def cluster_of(seed: int) -> ClusterWorld:
    chance, plot = random.Random(f"bank {seed}"), PLOTS[plot_of(seed)]
    timeout = chance.choice((150, 400)) if plot.faults else 400
    settings = replace(
        cluster_run.shape_of(seed).settings,
        election_timeout=timeout,
        heartbeat_interval=timeout // 4,
        clock_drift_max=timeout // 10,
    )
    if plot is PLOTS["succession"]:  # Its few seeds must meet both kinds of snapshot.
        by_files = seed // len(PLOTS) % 2 == 0
        settings = replace(settings, snapshot_files_from_bytes=0 if by_files else 1 << 20)
    shape = Shape(
        nodes=4 if "learner" in (plot.commands or ()) else 3,
        gateways=2,
        supervised=bool(plot.faults) and chance.random() < 0.3,
        merges=True,
        parts=2,
        poll_seconds=(
            0.05 if plot is PLOTS["usurper"] else 0.25,
            0.25,
            0.05 if plot.commands else 0.25,
        ),
        settings=settings,
    )
    may_merge = "merge" in (plot.commands or ())  # Partitions with a stream are not merged.
    return ClusterWorld(seed, shape, (SPREAD if may_merge else SPREAD_STREAMED, STREAMED))


def run(seed: int) -> Report:
    """Run one seed. Whatever it raises tells the seed."""
    plot, cluster = PLOTS[plot_of(seed)], cluster_of(seed)
    world, bank = cluster.world, BankWorld(cluster)
    faults = Faults(
        world,
        plot.faults or {},
        rhythm=Rhythm(0.15, 0.3),
        spared={CONSOLE},
        peers=tuple(cluster.identities),
    )
    with cluster_run.ending(world):
        bank.open()
        if plot.distance:
            for name in cluster.identities:
                world.network.link("g2", name).delay_seconds_mean = plot.distance
        if plot.faults:
            faults.begin()
        if plot.commands:
            bank.commands.weights, bank.commands.haste = plot.commands, 3
            bank.commands.partitions_max = plot.partitions_max
        ambushes = TargetedFaults(bank, plot.ambushes)
        bank.repeats = plot.repeats
        bank.admit({"g1": plot.first, "g2": plot.second})
        cluster.run(plot.seconds)
        ambushes.plan = ()
        faults.end()
        bank.close()
        return Report(
            seed,
            world.trace_hash(),
            world.events,
            bank.ledger.outcomes,
            {**faults.happened, **ambushes.happened},
            bank.commands.done,
            cluster.observer.counts,
        )
