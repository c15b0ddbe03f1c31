"""Removes from the store what nobody needs of a line. It may be interrupted and begun anew.

Both raise StoreFailed. Invariant: a list goes before what it lists.
"""

from __future__ import annotations

from stator_core.archive import needs, objects
from stator_node.archive.listing import Names, Segments
from stator_node.buckets.bucket import Objects


async def remove_unneeded(
    archive: Objects, line: str, kept: list[tuple[int, int]], taken_from: int
) -> None:
    """`kept` as for `needs.stretches`. A base that began at `taken_from` or later may grow."""
    bases = objects.numbers_in(each.name for each in await archive.listed(objects.bases_of(line)))
    needed = needs.stretches(bases, kept)
    staying = {began for began, _ in bases if needs.touched(needed, began, began)}
    await archive.delete([objects.base_name(line, *b) for b in bases if b[0] not in staying])
    await _remove_slices(archive, line, staying, taken_from)
    await _remove_segments(archive, line, needed)


async def remove_line(archive: Objects, line: str) -> None:
    """The line's own object goes last: by it, a keeper whose record is lost finds the rest."""
    for folder in (objects.bases_of(line), objects.data_of(line)):
        names, after = Names(archive, folder), ""
        while found := (await names.after(after)).names:
            await archive.delete(found)
            after = found[-1]
    await archive.delete([objects.LINES + line])


async def _remove_slices(archive: Objects, line: str, staying: set[int], taken_from: int) -> None:
    folders = {objects.slices_of(line, began) for began in staying}
    first, growing = objects.slices_of(line, 0), objects.slices_of(line, taken_from)
    names, after = Names(archive, objects.all_slices_of(line)), ""
    while after < growing and (found := (await names.after(after)).names):
        slices = [name for name in found if first <= name < growing]
        await archive.delete([name for name in slices if name[: len(first)] not in folders])
        after = found[-1]
        if (folder := after[: len(first)]) in folders:
            after = max(after, folder + "z")  # past the rest of that base


async def _remove_segments(archive: Objects, line: str, needed: list[needs.Stretch]) -> None:
    """Leaps over what is needed. The last of a page is judged again, when its end is known."""
    segments, place = Segments(archive, line), None
    undecided: list[needs.Segment] = []
    while found := (await segments.after(place))[0]:
        old = needs.unneeded(undecided + found, needed)
        await archive.delete([objects.segment_name(line, *each) for each in old])
        partition, begins = found[-1]
        stretch = needs.touched(needed, begins, begins)
        place = partition, min(stretch[1], needs.LAST_STAMP) if stretch else begins
        undecided = found[-1:]
