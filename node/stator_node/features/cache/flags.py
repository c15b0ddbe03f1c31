"""The flags of the cache, and the settings that they make."""

from __future__ import annotations

import argparse
from dataclasses import dataclass, replace
from typing import Final

from stator_core.features.cache.rules import (
    DAX_PORT,
    HTTP_PORT,
    MEMORY_BYTES,
    TTL_SECONDS,
    CacheRules,
    is_cache_name,
)
from stator_node.features import Flags
from stator_node.roles import topics
from stator_node.roles.flag_values import seeds_of, size_of
from stator_node.roles.settings import Seed
from stator_node.roles.topics import add_port, group

# The flags that set a rule, and its name.
_RULES: Final = {
    "cache_name": "name",
    "cache_memory": "bytes_max",
    "cache_item_ttl_seconds": "item_ttl_seconds",
    "cache_query_ttl_seconds": "query_ttl_seconds",
}
_FLAGS: Final = ("dax_port", "cache_port", "dax_address", "cache_staleness", *_RULES)
MEMORY_BYTES_MIN: Final = 2**20


@dataclass(frozen=True, slots=True)
class CacheSettings:
    """A gateway's cache. It has at least one of its ports."""

    rules: CacheRules
    dax_port: int | None
    http_port: int | None
    dax_address: Seed | None = None  # that DAX's clients are told; port 0: `dax_port`


def add(parser: argparse.ArgumentParser) -> None:
    cache = group(parser, topics.CACHE)
    purpose = f"port for DAX's clients, usually {DAX_PORT} (none)"
    add_port(parser, topics.CACHE, "--dax-port", purpose)
    purpose = f"HTTP port of the same cache, for every SDK, usually {HTTP_PORT} (none)"
    add_port(parser, topics.CACHE, "--cache-port", purpose)
    cache.add_argument(
        "--dax-address",
        type=_address,
        metavar="HOST[:PORT]",
        help="the address of this node that DAX's clients are given (the one they connected to)",
    )
    cache.add_argument(
        "--cache-name",
        type=_name,
        metavar="NAME",
        help="the cache's name in policies and metrics; gateways with the same name form one "
        f"cache ({CacheRules().name})",
    )
    cache.add_argument(
        "--cache-memory",
        type=lambda text: size_of(text, MEMORY_BYTES_MIN),
        metavar="SIZE",
        help=f"the most memory that this node's cache uses ({MEMORY_BYTES >> 20}Mi)",
    )
    cache.add_argument(
        "--cache-item-ttl-seconds",
        type=_ttl,
        metavar="SECONDS",
        help=f"how long an item is kept; 0 is for ever ({TTL_SECONDS:g})",
    )
    cache.add_argument(
        "--cache-query-ttl-seconds",
        type=_ttl,
        metavar="SECONDS",
        help=f"how long a page of a Query or Scan is kept; 0 keeps none ({TTL_SECONDS:g})",
    )
    cache.add_argument(
        "--cache-staleness",
        choices=("fresh", "dax"),
        help="`dax` behaves as DAX does: it serves stale queries, and does not notice writes "
        "that bypass the cache (fresh)",
    )


def settings_of(
    parser: argparse.ArgumentParser, parsed: argparse.Namespace
) -> CacheSettings | None:
    given = {name: value for name in _FLAGS if (value := getattr(parsed, name)) is not None}
    if parsed.dax_address is not None and parsed.dax_port is None:
        parser.error("--dax-address needs --dax-port")
    if parsed.dax_port is None and parsed.cache_port is None:
        for name in given:
            parser.error(f"--{name.replace('_', '-')} needs --dax-port or --cache-port")
        return None
    rules = CacheRules(is_fresh=parsed.cache_staleness != "dax")
    rules = replace(rules, **{_RULES[name]: given[name] for name in given.keys() & _RULES.keys()})
    return CacheSettings(rules, parsed.dax_port, parsed.cache_port, parsed.dax_address)


def _address(text: str) -> Seed:
    """Parse a host with an optional port. Port 0 stands for the one that is listened on."""
    has_port = text.count(":") == 1 or "]:" in text
    found = seeds_of(text if has_port else f"{text}:0")
    if len(found) > 1:
        raise argparse.ArgumentTypeError(f"{text!r} is more than one address")
    return found[0]


def _name(text: str) -> str:
    if not is_cache_name(text):
        raise argparse.ArgumentTypeError(
            f"{text!r} is no name of a cache: write 1 to 20 letters, digits and single hyphens, "
            "with a letter first and no hyphen last"
        )
    return text.lower()


def _ttl(text: str) -> float:
    seconds = float(text)
    if not 0 <= seconds < float("inf"):
        raise argparse.ArgumentTypeError(f"{text} is no time to live: 0 at least")
    return seconds


BY_COMMAND: Final = dict.fromkeys(("local", "gateway"), Flags(add, settings_of))
