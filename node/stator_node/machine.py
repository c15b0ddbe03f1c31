"""What a process takes from its machine, where a simulation can supply a stand-in.

The simulation runs many whole processes in one thread, and a seed must repeat exactly. So code that
needs the clock, chance, a thread, RocksDB or another system asks for it here:

    database = machine.part(RocksItemStore)(path)

In a real process `STAND_INS` is empty, and every function returns the real thing. Keys, secrets and
nonces never come from here, so nothing can make them predictable.
"""

from __future__ import annotations

import random
import socket
import uuid
from collections.abc import Mapping
from contextvars import ContextVar
from types import MappingProxyType
from typing import Any, Final

from stator_node.clock import SystemClock

# By the real class or function.
STAND_INS: Final[ContextVar[Mapping[object, Any]]] = ContextVar(
    "stand_ins", default=MappingProxyType({})
)


def part[T](real: T) -> T:
    """Return `real`, or what stands in for it in a simulated process."""
    found: T = STAND_INS.get().get(real, real)
    return found


def clock() -> SystemClock:
    return part(SystemClock)()


def chance() -> random.Random:
    return part(random.Random)()


def host_name() -> str:
    return part(socket.gethostname)()


def new_uuid() -> uuid.UUID:
    return part(uuid.uuid4)()
