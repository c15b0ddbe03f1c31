"""The time zones that a schedule may name: IANA's canonical ones, such as `Europe/Berlin`."""

from __future__ import annotations

import functools
from datetime import tzinfo
from importlib.resources import files
from zoneinfo import ZoneInfo


def zone(name: str) -> tzinfo | None:
    return ZoneInfo(name) if name in _canonical() else None


@functools.cache
def _canonical() -> frozenset[str]:
    """Return the zones of countries and the fixed offsets, but no alias such as `US/Eastern`."""
    data = files("tzdata")
    places = data.joinpath("zoneinfo/zone.tab").read_text("utf-8").splitlines()
    every = data.joinpath("zones").read_text("utf-8").split()
    named = (line.split("\t")[2] for line in places if not line.startswith("#"))
    return frozenset(("UTC", *named, *(each for each in every if each.startswith("Etc/"))))
