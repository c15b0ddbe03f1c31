"""What a cache is called, how much it keeps, and for how long; and who its nodes are."""

from __future__ import annotations

import re
from dataclasses import dataclass
from typing import Final, NamedTuple

DAX_PORT: Final = 8111
DAX_TLS_PORT: Final = 9111
HTTP_PORT: Final = 8112
TTL_SECONDS: Final = 300.0
MEMORY_BYTES: Final = 256 * 2**20
_NAME: Final = re.compile(r"(?=.{1,20}\Z)[A-Za-z](?:-?[A-Za-z0-9])*")


@dataclass(frozen=True, slots=True)
class CacheRules:
    """A cache's settings. As in DAX, a time to live of 0 keeps items for ever, and no queries.

    Unless `is_fresh`, only writes through the cache change it, and only its items.
    """

    name: str = "local"
    bytes_max: int = MEMORY_BYTES
    item_ttl_seconds: float = TTL_SECONDS
    query_ttl_seconds: float = TTL_SECONDS
    is_fresh: bool = True


class CacheNode(NamedTuple):
    """Where DAX's clients find a node. Without `host`, it is the address that they came by."""

    node_id: int
    zone: str
    host: str
    port: int


def is_cache_name(text: str) -> bool:
    return _NAME.fullmatch(text) is not None


def cache_arn(region: str, account: str, name: str) -> str:
    return f"arn:aws:dax:{region}:{account}:cache/{name}"
