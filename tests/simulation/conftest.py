"""`--seed N` runs one seed of the simulated cluster alone; `--seeds N` how many are run else."""

from __future__ import annotations

import pytest

SEEDS = 500
QUICK_SEEDS = 6  # `make test` runs the first ones


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--seed", type=int, help="run this seed of the simulated cluster alone")
    parser.addoption("--seeds", type=int, default=SEEDS, help="run so many seeds")


def pytest_generate_tests(metafunc: pytest.Metafunc) -> None:
    """A test that asks for `cluster_seed` gets the seeds of its module's parity."""
    if "cluster_seed" not in metafunc.fixturenames:
        return
    only = metafunc.config.getoption("--seed", default=None)
    count = metafunc.config.getoption("--seeds", default=SEEDS)
    begin = metafunc.module.FIRST_SEED
    chosen = list(range(begin, count, 2)) if only is None else [only] * (only % 2 == begin)
    each = [pytest.param(n, marks=() if n < QUICK_SEEDS else pytest.mark.long) for n in chosen]
    metafunc.parametrize("cluster_seed", each)
