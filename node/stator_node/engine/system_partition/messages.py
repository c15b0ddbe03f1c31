"""The bodies of requests to the system partition, and of their answers.

    JSON | a newline | stored keys and values, as a log entry of writes has them

    SYSTEM_LEASE   {"epoch", "releases", "candidate"}           -> {"head", "is_free", "renewals",
                                                                    "candidates", "gateway_waits"}
    SYSTEM_CLAIM   {"supervisor", "after", "epoch", "at_once"}  -> {"head"}
    SYSTEM_WRITE   {"epoch", "revision"}, writes                -> {"head"}
    SYSTEM_READ    {"section", "start", "known", "by"}          -> {"head", "next"}, records
    SYSTEM_CATALOG {"known", "start"}                           -> {"head", "next", "is_whole"},
                                                                   records

Each may be sent twice. The head that comes back says whether it was done.
"""

from __future__ import annotations

from collections.abc import Sequence

import orjson

from stator_core.json_types import Members
from stator_core.model.formats.entry_format import StoredWrite, decode_writes, encode_writes


def encode(members: Members, writes: Sequence[StoredWrite] = ()) -> bytes:
    return orjson.dumps(members) + b"\n" + encode_writes(0, writes)


def decode(body: bytes) -> tuple[Members, list[StoredWrite]]:
    """Raises ValueError."""
    members, _, writes = body.partition(b"\n")
    return orjson.loads(members), decode_writes(writes)
