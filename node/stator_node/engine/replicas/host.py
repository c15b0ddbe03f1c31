"""What the modules that create, copy and end replicas need of `ReplicaHost`, which imports them."""

from __future__ import annotations

import asyncio
from abc import abstractmethod
from collections.abc import Callable
from typing import TypeVar, TypeVarTuple

from stator_core.engine.full_disk import Space
from stator_core.engine.partitions.state import PartitionState
from stator_node.engine.replicas.context import ReplicaContext
from stator_node.engine.replicas.hosted_replica import HostedReplica
from stator_node.engine.storage.log_store import ReplicaRecord

T = TypeVar("T")
Arguments = TypeVarTuple("Arguments")


class Host(ReplicaContext[HostedReplica]):
    """`replica_host.py` says what each member does."""

    node_id: str
    space: Space
    loop: asyncio.AbstractEventLoop
    partitions: dict[int, HostedReplica]

    @abstractmethod
    def adopt(self, partition_id: int, record: ReplicaRecord) -> HostedReplica: ...

    @abstractmethod
    def drop(self, partition_id: int) -> None: ...

    @abstractmethod
    def campaign(self, hosted: HostedReplica) -> None: ...

    @abstractmethod
    def served(self) -> float: ...

    @abstractmethod
    async def caught_up(self, partition_id: int, index: int) -> HostedReplica | None: ...

    @abstractmethod
    def guard(
        self, hosted: HostedReplica, work: Callable[[*Arguments], T], *arguments: *Arguments
    ) -> T | None: ...

    @abstractmethod
    def repair(
        self, hosted: HostedReplica, damage: Exception, *, at_once: bool = False
    ) -> None: ...

    @abstractmethod
    def rebuild(self, hosted: HostedReplica) -> None: ...

    @abstractmethod
    def is_locked(self, state: PartitionState | None) -> bool: ...

    @abstractmethod
    def secret_for_peer(self, state: PartitionState) -> str: ...

    @abstractmethod
    def adopt_secret(self, state: PartitionState, secret: str) -> None: ...

    @abstractmethod
    def keep_time(self, hosted: HostedReplica) -> None: ...
