"""How flags read ports, times, sizes and addresses. A wrong one ends in usage and exit code 2."""

from __future__ import annotations

import argparse
import re

from stator_node.engine.storage.memory_budget import MIB
from stator_node.roles.settings import Seed

SIZE_UNITS = {"": 1, "M": 10**6, "G": 10**9, "Mi": 2**20, "Gi": 2**30}


def port_of(text: str) -> int:
    port = int(text)
    if not 0 <= port <= 65535:
        raise argparse.ArgumentTypeError(f"{text} is not a port: 0 to 65535")
    return port


def seeds_of(text: str) -> tuple[Seed, ...]:
    seeds = []
    for each in text.split(","):
        host, colon, port = each.rpartition(":")
        if not colon or not host or not port.isdecimal():
            raise argparse.ArgumentTypeError(f"{each!r} is no HOST:PORT")
        seeds.append((host.strip("[]"), port_of(port)))
    return tuple(seeds)


def endpoint_of(text: str) -> str:
    """Check an endpoint's URL. A wrong one is not shown, because it may have a password."""
    found = re.fullmatch(r"https?://(?:[\w.-]+|\[[\da-fA-F:.]+\])(?::(\d{1,5}))?/?", text, re.ASCII)
    if found is None or not 0 < int(found[1] or 1) <= 65535:
        raise argparse.ArgumentTypeError("this is no endpoint: write https://HOST[:PORT], or http")
    return text


def size_of(text: str, bytes_min: int, of: str = "memory") -> int:
    found = re.fullmatch(r"(\d{1,15}(?:\.\d+)?)([MG]i?|)", text)
    size = int(float(found[1]) * SIZE_UNITS[found[2]]) if found else 0
    if not bytes_min <= size < 2**50:
        raise argparse.ArgumentTypeError(
            f"{text} is no size of {of}: write 512Mi or 4Gi, {bytes_min // MIB}Mi at least"
        )
    return size


def seconds_of(text: str) -> float:
    seconds = float(text)
    if not 0 < seconds < float("inf"):
        raise argparse.ArgumentTypeError(f"{text} is no time to wait")
    return seconds
