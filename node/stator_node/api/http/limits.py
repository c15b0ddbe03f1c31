"""Every limit of the HTTP server, with its unit: what one client may cost the others.

Read by `server.py` (connections, sweep) and `connection.py` (bytes, queues, seconds). What
DynamoDB itself states comes from `stator_core.limits`; the rest is ours. The relations stand in
`HttpLimits.__post_init__`.
"""

from __future__ import annotations

import itertools
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Final

from stator_core import limits
from stator_node.api.json_body import UNCOUNTED_BYTES_MAX

# Bytes are parsed in slices of this size, so a pipelining client is stopped soon after its queue is
# full. No slice is larger than a header block may be: `RequestParser.on_headers_complete` counts
# only those that came in several.
PARSE_SLICE_BYTES: Final = 16 * 1024

# What a waiting request costs beside its body: its headers and the objects that hold them.
QUEUED_REQUEST_BYTES: Final = 2_048

# The answers of a client that has hardly read for this long count toward `held_bytes_max`.
STALLED_SECONDS: Final = 3.0

# DynamoDB compresses no smaller answer. This and the next two hold for deflate as well.
GZIP_ANSWER_BYTES_MIN: Final = 4_096
# From this size on gzip runs in a thread (zlib lets go of the GIL); below, it costs a millisecond.
GZIP_IN_THREAD_BYTES: Final = 64 * 1024
# The fastest level: the answer waits for it.
GZIP_LEVEL: Final = 1
# Of one request. Each costs a decompressor, and 16 MB have room for 800,000 empty ones.
GZIP_MEMBERS_MAX: Final = 4_096

# A body over this size, or a compressed one, is parsed only after its signature was verified, so
# that unsigned requests cannot make us build large objects. DynamoDB parses first; the order shows
# only in which of two errors such a request gets.
VERIFY_FIRST_BODY_BYTES: Final = UNCOUNTED_BYTES_MAX

_GOLDEN_RATIO: Final = (1 + 5**0.5) / 2


@dataclass(frozen=True, slots=True)
class ServerLimits:
    """The limits that the HTTP port and the DAX port both have."""

    connections_max: int = 10_000
    handshake_seconds_max: float = 60.0  # of TLS
    # Over all connections: partly received, unparsed and waiting requests, and unread answers.
    # Large bodies of HTTP are counted in `arrivals.py` instead.
    held_bytes_max: int = 256 * 1_048_576
    unread_answer_seconds_max: float = 30.0  # over the write buffer bound
    # A refused client may still be sending; closing at once would reset the answer away.
    linger_seconds_max: float = 5.0
    sweep_seconds: float = 1.0  # all times are checked this often


@dataclass(frozen=True, slots=True)
class HttpLimits(ServerLimits):
    """What one server and one connection may hold, and for how long."""

    # AWS: "Service, account, and table quotas". Also the bound on inflated bodies.
    body_bytes_max: int = limits.REQUEST_BYTES_MAX
    # As DynamoDB answers: 400 for a header block or a request line over about 16 KB.
    header_bytes_max: int = PARSE_SLICE_BYTES

    pipelined_requests_max: int = 32  # waiting behind an unfinished one, per connection
    # Bytes of answers that the kernel has not taken yet; over it the connection is not read.
    write_buffer_bytes_max: int = 256 * 1024

    idle_seconds_max: float = 300.0  # between an answer and the next request
    # A Service balances connections, so a new gateway gets requests only as clients reconnect.
    age_seconds_max: float = 240.0
    header_seconds_max: float = 10.0  # from a request's first byte to the end of its headers
    body_seconds_max: float = 60.0  # from a request's first byte to its last
    linger_bytes_max: int = 64 * 1_048_576  # that a refused client may still send

    def __post_init__(self) -> None:
        assert 0 < self.header_bytes_max <= self.body_bytes_max <= self.held_bytes_max
        assert self.header_bytes_max >= PARSE_SLICE_BYTES
        assert self.connections_max > 0
        assert self.pipelined_requests_max > 0
        assert self.sweep_seconds > 0
        assert self.header_seconds_max <= self.body_seconds_max

    def connection_ages(self) -> Iterator[float]:
        """Yield how long each new connection is kept: between half of the maximum and all of it.

        Steps of the golden ratio spread any run of connections evenly, so that those which opened
        together do not reconnect together.
        """
        return (self.age_seconds_max * (1 - n * _GOLDEN_RATIO % 1 / 2) for n in itertools.count())
