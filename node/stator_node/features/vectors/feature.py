"""What vector indexes add to each role: gateways take searches, and storage nodes answer them."""

from __future__ import annotations

import os
from collections.abc import Iterable
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING

from stator_node.engine.storage.folder import VECTOR_GRAPHS
from stator_node.engine.storage.memory_budget import (
    PROCESS_BYTES,
    SPARE_BYTES_MIN,
    MemoryBudget,
    allowance,
    container_limits,
)
from stator_node.roles.feature import Feature
from stator_node.roles.settings import LocalSettings, ServerSettings

if TYPE_CHECKING:
    from stator_core.features.access.authorization.required import Readers
    from stator_core.model.tables.table import Table
    from stator_node.engine.cluster_client.partition_call import PartitionCalls
    from stator_node.interfaces import ApiOperation
    from stator_node.roles.control import ControlRole, LocalData
    from stator_node.roles.gateway import GatewayRole
    from stator_node.roles.storage import StorageRole


class Vectors(Feature):
    _search: ApiOperation  # of `local_control`
    _local: ApiOperation  # what `_search` asks, once it is attached

    def __init__(self) -> None:
        self._memory: int | None = None  # `--memory`

    def prepare(self, settings: ServerSettings) -> None:
        self._memory = settings.memory

    def must_preload(self, settings: LocalSettings, tables: Iterable[Table]) -> bool:
        has_graphs = os.path.exists(settings.folder / VECTOR_GRAPHS)  # Some may be left to remove.
        return has_graphs or any(each.vector_indexes for each in tables)

    def permissions(self) -> Readers:
        from stator_core.features.vectors.permissions import of_search

        return {"SearchVectors": of_search}

    def local_control(self, role: ControlRole, data: LocalData) -> None:
        role.deferred.add(partial(self._add_local, role, data), ())
        role.life.check_vectors = role.deferred.require
        self._search = role.deferred.before(lambda body, by: self._local(body, by))

    def _add_local(self, role: ControlRole, data: LocalData) -> None:
        from stator_node.features.vectors import local, searches

        indexes = local.LocalIndexes(role, data, vector_allowance(self._memory))
        self._local = operation = searches.Searches(role.catalog.serving, indexes.find)
        role.sources.add_samples(operation.samples)

    def local_gateway(self, role: GatewayRole, data: LocalData) -> None:
        role.operations["SearchVectors"] = self._search

    def cluster_gateway(self, role: GatewayRole, calls: PartitionCalls) -> None:
        from stator_node.features.vectors.searches import Searches, in_partitions

        operation = Searches(role.known.serving, in_partitions(calls))
        role.operations["SearchVectors"] = operation
        role.sources.add_samples(operation.samples)

    def storage(self, role: StorageRole) -> None:
        from stator_node.features.vectors import hosted

        hosted.HostedIndexes(role, vector_allowance(self._memory))


def vector_allowance(setting: int | None, proc: Path = Path("/proc/self")) -> int:
    """Return the bytes for vectors: half of what is left, since a graph grows in a copy.

    What a pod's request adds to the cache comes out of the other half, so that an index which fits
    without the request fits with it.
    """
    machine = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE")
    limit = setting or min([machine // 2, *container_limits(proc)])
    budget = MemoryBudget.of(allowance(setting, proc=proc))
    left = limit - PROCESS_BYTES - budget.cache_bytes - budget.write_buffers_bytes
    return max(left, SPARE_BYTES_MIN) // 2
