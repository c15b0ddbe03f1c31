"""Limits connections so that the database always has file descriptors left.

The kernel gives each new file the lowest number that is free, and the limit is one on that number.
So nothing is counted: a server refuses a connection when the next numbers lie in the upper part.
Of that part a quarter of the limit is gRPC's, which accepts in threads of its own and counts for
itself; an eighth is the reserve, for the database, links to other pods, and probes.

Asked by every server but the health port, which takes few and must answer in a crowd.
Invariant: clients alone never use up the open files.
"""

from __future__ import annotations

import contextlib
import logging
import os
import resource
import ssl
from functools import cache

logger = logging.getLogger(__name__)

# Where the hard limit is none, or none to speak of: what Linux allows by default, what macOS does.
LIMIT_TARGET = (1_048_576, 10_240)
RESERVE_MIN = 64  # twice what the health port takes
# The loop accepts one connection per iteration, and closes a refused one a few iterations later.
# With fewer numbers than these kept free, its number would pass for free capacity, again and again.
FREE_MIN = 8


def raise_limit() -> None:
    """Take what the hard limit allows: the soft one is 1,024 on many systems, or 256."""
    _, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    for wanted in LIMIT_TARGET:
        allowed = wanted if hard == resource.RLIM_INFINITY else min(wanted, hard)
        if allowed > _limit():
            with contextlib.suppress(ValueError, OSError):
                resource.setrlimit(resource.RLIMIT_NOFILE, (allowed, hard))


def grpc_connections_max() -> int:
    """Return the share of the gRPC server."""
    return _limit() // 4


def table_files_max() -> int:
    """Return how many table files may be kept open a second time: a quarter of the reserve."""
    return _limit() // 32


def has_capacity() -> bool:
    """Return whether a connection that has just been accepted may stay."""
    limit = _limit()
    free: list[int] = []
    try:
        free.append(os.open(os.devnull, os.O_RDONLY))
        while len(free) < FREE_MIN:
            free.append(os.dup(free[0]))
        if max(free) < limit - grpc_connections_max() - max(limit // 8, RESERVE_MIN):
            return True
    except OSError:
        pass  # Not even the reserve is left.
    finally:
        for number in free:
            os.close(number)
    _warn_once(limit)
    return False


def with_capacity_check(context: ssl.SSLContext | None) -> ssl.SSLContext | None:
    """Make a listening context check capacity: its server sees nobody before the handshake."""
    if context is not None and not issubclass(context.sslobject_class, _CapacityCheck):
        context.sslobject_class = type("Guarded", (_CapacityCheck, context.sslobject_class), {})
    return context


class _CapacityCheck(ssl.SSLObject):
    """The event loop begins the handshake as it accepts, even if the client is silent."""

    _admitted = False

    def do_handshake(self) -> None:
        self._admitted = self._admitted or has_capacity()
        if not self._admitted:
            raise ssl.SSLError("too many open files")
        super().do_handshake()


def _limit() -> int:
    soft, _ = resource.getrlimit(resource.RLIMIT_NOFILE)
    return LIMIT_TARGET[0] if soft == resource.RLIM_INFINITY else soft


@cache
def _warn_once(limit: int) -> None:
    logger.warning(
        "connections are refused while the limit of %d open files is near; see `ulimit -Hn`",
        limit,
    )
