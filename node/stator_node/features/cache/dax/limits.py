"""Every limit of the DAX port: what one client may cost the others."""

from __future__ import annotations

from dataclasses import dataclass

from stator_core import limits
from stator_node.api.http.limits import ServerLimits


@dataclass(frozen=True, slots=True)
class DaxLimits(ServerLimits):
    """The DAX port's limits. `held_bytes_max` also counts running requests and unread answers."""

    request_bytes_max: int = limits.REQUEST_BYTES_MAX
    unsigned_bytes_max: int = 64 * 1024  # of a request, until a signature was accepted
    unsigned_values_max: int = 256  # likewise: each costs a microsecond or two
    # Of answers that the kernel has not taken; over it no further request is begun.
    write_buffer_bytes_max: int = 64 * 1024
    requests_per_turn_max: int = 32  # of a client that does not wait for its answers

    idle_seconds_max: float = 3_600.0  # Clients keep pools, and count a closed one as a failure.
    unsigned_seconds_max: float = 60.0  # of a connection without an accepted signature
    request_seconds_max: float = 60.0  # from a request's first byte to its last
    batch_seconds_max: float = 5.0  # for the unprocessed items of a BatchWriteItem
