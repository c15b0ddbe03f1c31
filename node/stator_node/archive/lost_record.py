"""Fills a keeper's record from the store, where it was lost or put back from an older copy.

Everything raises StoreFailed, NotRestorable, StorageFailed. Invariant: nothing is removed until
every pin of the owner has been read.
"""

from __future__ import annotations

from contextlib import suppress

from stator_core.archive import objects
from stator_core.archive.lines import NotRestorable
from stator_node.archive.record import ArchiveRecord, KeptLine
from stator_node.buckets.bucket import NoSuchObject, ObjectDamaged, Objects


async def find_all(record: ArchiveRecord, archive: Objects, now: int) -> None:
    for name, _ in await archive.listed(f"{objects.LINES}{record.owner}/"):
        await _find_line(record, archive, name, now)
    await find_pins(record, archive, now)
    record.save_owner(record.owner)


async def find_pins(record: ArchiveRecord, archive: Objects, now: int) -> None:
    """Those that the record has never heard of, with their lines."""
    folder = f"{objects.PINS}{record.owner}/"
    for name, _ in await archive.listed(folder):
        if name[len(folder) :] not in record.pins and name not in record.unpinned:
            with suppress(NoSuchObject):  # Without its line it is a put that came too late.
                pin = objects.read_pin(name, await archive.get(name))
                if pin.moment.line not in record.lines:
                    await _find_line(record, archive, objects.LINES + pin.moment.line, now)
                if pin.name not in record.pins:
                    record.save_pin(pin)


async def compare_line(record: ArchiveRecord, archive: Objects, line: str) -> None:
    """It is broken if the store has lost it, or has removed more of it than the record knows."""
    name = objects.LINES + line
    try:
        stored = objects.read_line(name, await archive.get(name))
    except (NoSuchObject, ObjectDamaged, NotRestorable):
        if not await archive.listed(objects.bases_of(line)):
            record.change_line(line, is_broken=True)
    else:
        kept = record.lines[line]
        has_ended = stored.earliest == kept.earliest and kept.days and not stored.days
        if stored.earliest > kept.earliest or has_ended:
            record.change_line(line, earliest=stored.earliest, is_broken=True)


async def _find_line(record: ArchiveRecord, archive: Objects, name: str, now: int) -> None:
    line = objects.read_line(name, await archive.get(name))
    listed = await archive.listed(objects.bases_of(line.name))
    ends = [ended for _, ended in objects.numbers_in(each.name for each in listed)]
    found = KeptLine(
        line.name,
        line.table,
        line.days,
        began=line.earliest,
        earliest=line.earliest,
        aged=max([line.earliest, *ends]),
        ended=now,  # unless a table turns out to feed it
        whole_from=min(ends, default=0),
        based=max(ends, default=0),
        has_changed=True,
    )
    record.save_line(found)
