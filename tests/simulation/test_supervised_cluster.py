"""The same as `test_cluster.py`, odd seeds: the product's supervisor cares for the cluster."""

from __future__ import annotations

from simulation import cluster_run

FIRST_SEED = 1


def test_every_promise_holds_under_a_supervisor_and_faults(cluster_seed: int, clean_run) -> None:
    clean_run(cluster_run, cluster_seed)
