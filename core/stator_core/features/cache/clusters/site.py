"""Where a control role's clusters run, and how large they may be."""

from __future__ import annotations

import re
from dataclasses import dataclass
from typing import Final, NamedTuple

from stator_core.features.cache.clusters.members import invalid

MIB: Final = 2**20
CLUSTER_NODES_MAX: Final = 11  # as at AWS
NODES_MAX: Final = 50  # of all clusters, as at AWS
MEMORY_BYTES_MAX: Final = 16 * 2**30  # of all nodes
TTL_MILLIS_MAX: Final = 3_650 * 86_400_000
# By the size in a NodeType, whatever its family. A size that is larger has the last.
NODE_TYPES: Final = {
    "dax.t3.small": 64 * MIB,
    "dax.t3.medium": 128 * MIB,
    "dax.r5.large": 256 * MIB,
    "dax.r5.xlarge": 512 * MIB,
    "dax.r5.2xlarge": 1_024 * MIB,
    "dax.r5.4xlarge": 2_048 * MIB,
}
_BY_SIZE: Final = {name.rpartition(".")[2]: memory for name, memory in NODE_TYPES.items()}
_NODE_TYPE: Final = re.compile(
    r"dax\.[a-z]\d[a-z]?\.(small|medium|large|(?:2|4|8|12|16|24)?xlarge)", re.ASCII
)


class Port(NamedTuple):
    """The DAX port of `stator local`."""

    host: str
    port: int
    is_tls: bool


@dataclass(frozen=True, slots=True)
class Site:
    """Where clusters run. With a `port`, one cluster stands for it; else each is a Cache object.

    `refusal` says why none can be made, and `taken` has the names of other pools' objects.
    """

    region: str
    account: str
    port: Port | None = None
    refusal: str = ""
    taken: frozenset[str] = frozenset()
    has_operator: bool = False


def memory_of(node_type: str) -> int:
    """Return the memory of a node type, in bytes. Raises ServiceError."""
    match = _NODE_TYPE.fullmatch(node_type)
    if match is None:
        raise invalid(f"{node_type} is no NodeType. Name one such as {', '.join(NODE_TYPES)}.")
    return _BY_SIZE.get(match[1], max(NODE_TYPES.values()))


def node_type_of(memory_bytes: int, asked: str | None) -> str:
    """Return the `asked` node type if it has this memory, or else the smallest with enough."""
    if asked is not None and memory_of(asked) == memory_bytes:
        return asked
    fitting = (name for name, memory in NODE_TYPES.items() if memory >= memory_bytes)
    return next(fitting, [*NODE_TYPES][-1])
