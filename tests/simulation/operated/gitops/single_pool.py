"""A pool of one process, and an operator that leaves pools alone. Both cost little while idle.

The process is `stator local` with the supervisor's operator API. So the control role, all features
and the storage are the product's, but there are no pods, and no Raft between zones.
"""

import asyncio
import contextlib
from dataclasses import replace
from types import SimpleNamespace

import pytest

from simulation.operated.simulated_operator import Operator
from simulation.product.deployment import Region
from stator_node.engine.local.table_work import LocalTableWork
from stator_node.features.operator_api import wiring
from stator_node.features.operator_api.feature import OperatorApi
from stator_node.features.operator_api.flags import OperatorSettings
from stator_node.features.operator_api.tables import OperatorTables
from stator_operator.each_pool import EachPool
from stator_operator.objects.supervisor import OPERATOR_PORT
from stator_operator.tables.change_handler import ChangeListener

KINDS = ("Table", "GlobalTable", "Backup")
ONE_PARTITION = {"total": 1, "leaderless": 0, "lacking": 0}


class SinglePool(Region):
    def flags_of(self, process):
        return super().flags_of(process) | {"ttl-round-seconds": None, "archive-interval": 5}

    @property
    def process(self):
        return self._processes[0]


class TablesOperator(Operator):
    """Reconciles `KINDS` and takes up clients' changes. Its Lease never runs out."""

    def _lease_time(self):
        return 0.0

    async def _serve(self, parts):
        await parts.lease.acquire()
        parts.watches = [each for each in parts.watches if each.kind in KINDS]
        parts.queue._reconcile_of["StoragePool"] = lambda _: asyncio.sleep(0)
        (listener,) = filter(_takes_up_changes, parts.each_pool.doings)
        each_pool = EachPool(parts.api, None, (listener,))
        resync = replace(parts.resync, kinds=KINDS)
        await asyncio.gather(self._watch(parts), parts.queue.run(), resync.run(), each_pool.run())


def _takes_up_changes(doing):
    return isinstance(getattr(doing, "__self__", None), ChangeListener)


def _serve_operator(feature, role, _local_data):
    feature.control(role)
    supervisor = SimpleNamespace(leadership=role.leadership, level=role.format_level)
    data = SimpleNamespace(
        cluster_id="", view=role.view, partition_calls=None, supervisor=supervisor, connected=set
    )
    settings = OperatorSettings(OPERATOR_PORT, defines_tables=True)
    wiring.serve(feature, role, data, settings, feature._owners, feature.handlers)


def _partition_counts(tables, _name):
    return dict.fromkeys(tables.catalog.tables, ONE_PARTITION)


def _statistics(work, table):
    """A change that waits for the operator has no identifiers yet, which the counter needs."""
    return work._counter.statistics(work._catalog.tables.get(table.name, table))


@contextlib.contextmanager
def with_operator_api():
    """Have each `stator local` serve the operator, as otherwise only a supervisor does."""
    with pytest.MonkeyPatch.context() as product:
        product.setattr(OperatorApi, "local_control", _serve_operator)
        product.setattr(OperatorTables, "_partition_counts", _partition_counts)
        product.setattr(LocalTableWork, "statistics", _statistics)
        yield
