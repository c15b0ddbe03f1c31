"""The `sitecustomize` of the cut-out's processes.

Some periodic work depends on the size of the pool or of its partitions. This gives it the pace that
it has in the example's pool, so that a change for small ones is not shown as a gain.
"""

import importlib
import sys


def replace(module: str, name: str, value: object) -> None:
    members = vars(importlib.import_module(module))
    if name not in members:
        sys.exit(f"{module} has no {name}")
    members[name] = value


if {"node", "gateway", "supervisor"}.intersection(sys.orig_argv):
    # Half of all tries to reach the lost zone would go through the measured pod. They end after
    # ten minutes anyway.
    replace("stator_node.engine.transport.detours", "TRIES_UNTIL_GONE", 6)

if "supervisor" in sys.orig_argv:
    # It would take from the measured pod the partitions that it leads beyond its peers.
    replace("stator_core.engine.placement.leaders", "balance_leader", lambda *_: None)
    # That of a large pool waits for changes instead of polling.
    replace("stator_node.engine.supervisor.supervisor", "CALM_REPLICAS_MIN", 0)

if "node" in sys.orig_argv:
    # A partition of millions of items is sampled once a minute, and counted after hours.
    replace("stator_node.engine.tables.range_count", "is_walk_due", lambda last, *_, **__: not last)
    replace("stator_node.engine.storage_node.partition_load", "RESAMPLE_SECONDS_MIN", 60.0)
