"""The part of `make bench` that compares the two builds."""

from __future__ import annotations

from collections.abc import Iterator
from functools import partial

from cluster_events import TABLE
from harness.clusters import NO_HOT_SPLITS, stator_single, stator_zones
from harness.commits import COMPILED, tree_of
from harness.comparison import Line, Load, Run, by_rate
from harness.processor_time import of_tree
from harness.servers import SIGNER
from harness.workloads import (
    changing_puts,
    requests_of,
    strong_read,
)
from headline_cases import filled


def compiled_over_interpreted(run: Run) -> Iterator[Line]:
    """The greatest rates in one partition."""
    for where, kind, flags in (
        ("one process", stator_single(), []),
        ("three zones", stator_zones(), [NO_HOT_SPLITS]),
    ):
        trees = COMPILED, tree_of(None)
        both = [filled(run, partial(of_tree, kind, kind.name, it), *flags) for it in trees]
        for name, signed in (
            ("PutItem", changing_puts(TABLE, SIGNER)),
            ("strong GetItem", requests_of(strong_read, SIGNER)),
        ):
            turns = run.turns(*(Load(each, signed) for each in both), length=0.75)
            yield by_rate(f"{where}, {name}", "", *turns)
        for server in both:
            server.stop()
