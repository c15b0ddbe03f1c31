"""Packs the changes of a segment or bundle in steps, so that clients are served meanwhile."""

from __future__ import annotations

import asyncio
from collections.abc import Iterable
from itertools import islice

from stator_core.model.formats.object_format import Entry, pack

STEP_ENTRIES = 1_024


async def packed_in_steps(records: Iterable[Entry]) -> list[bytes]:
    packed, left = list[bytes](), iter(records)
    while some := list(islice(left, STEP_ENTRIES)):
        if packed:
            await asyncio.sleep(0)
        packed.append(pack(some))
    return packed
