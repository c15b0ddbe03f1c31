"""Removes from the store what nobody needs of a line. It may be interrupted and begun anew.

Both raise StoreFailed. Invariant: a list goes before what it lists.
"""

from __future__ import annotations

from stator_core.archive import needs, objects
from stator_node.buckets.bucket import Objects


async def remove_unneeded(
    archive: Objects, line: str, kept: list[tuple[int, int]], taken_from: int
) -> None:
    """`kept` as for `needs.unneeded`. A base that began at `taken_from` or later may be growing."""
    names = [each.name for each in await archive.listed(objects.data_of(line))]
    bases, segments = (
        objects.numbers_in(name for name in names if name.startswith(folder))
        for folder in (objects.bases_of(line), objects.segments_of(line))
    )
    old_bases, old_segments = needs.unneeded(bases, segments, kept)
    await archive.delete([objects.base_name(line, *each) for each in old_bases])
    listed = {objects.slices_of(line, began) for began, _ in set(bases) - set(old_bases)}
    first, growing = objects.slices_of(line, 0), objects.slices_of(line, taken_from)
    slices = [name for name in names if first <= name < growing]
    await archive.delete([name for name in slices if name[: len(first)] not in listed])
    await archive.delete([objects.segment_name(line, *each) for each in old_segments])


async def remove_line(archive: Objects, line: str) -> None:
    """The line's own object goes last: by it, a keeper whose record is lost finds the rest."""
    for folder in (objects.bases_of(line), objects.data_of(line)):
        await archive.delete([each.name for each in await archive.listed(folder)])
    await archive.delete([objects.LINES + line])
