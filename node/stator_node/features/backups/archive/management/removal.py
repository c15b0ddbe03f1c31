"""Deletes a timeline's unneeded objects from the store. Safe to interrupt and run again.

Everything raises StoreFailed. Invariants: a base is deleted before the slices that it lists;
nothing is deleted while `Claims` has signs of a second archive manager, whose needs are unknown.

A cluster keeps its owner over restarts, or nobody would remove its older objects. So data that is
put back looks like an original beside a copy, and takes no revocations from the archive. A merged
partition's last segment stays as long as its timeline.
"""

from __future__ import annotations

import asyncio
from collections.abc import Sequence

from stator_core.evidence import NoEvidence
from stator_core.features.backups.archive import objects, retention
from stator_core.features.backups.evidence import ObjectEvidence, OutsideWindows
from stator_node import machine
from stator_node.engine.object_store.bucket import Objects, StoreFailed
from stator_node.features.backups.archive.management.record import ArchiveRecord, Home
from stator_node.features.backups.archive.reading.listing import Names, Segments, numbers_under
from stator_node.interfaces import Clock

CLAIM_SECONDS = 60.0
CLAIMS_PER_LOOK = 15  # Claims are also read before a removal, and each time while wary.
WARY_SECONDS = 3600.0
RUNS_KEPT = 32
SHARED = (
    "a copy of this server's data, or its original, may use the same archive and need its "
    "backups, so nothing is removed from it: discard any other or give it another archive, and "
    "then run `stator archive take-over`"
)


class ArchiveShared(StoreFailed):
    reason = "ArchiveShared"


class Claims:
    """Lets a copy of the data and its original, which share an owner, detect each other.

    A claim is recorded before it is stored, so a stored claim that the record lacks is another
    archive manager's. That manager may be gone, as when a directory was put back from a copy, or
    only stopped. Silence cannot tell which, so removal waits for a person's `take_over`, and then
    for `WARY_SECONDS` without a further foreign claim. Also raises StorageFailed.
    """

    def __init__(self, record: ArchiveRecord, archive: Objects, clock: Clock) -> None:
        self.sightings = 0
        self.home: Home | None = None  # None: copies differ only by their claims
        self._record = record
        self._archive = archive
        self._clock = clock
        self._run, self._count = machine.chance().getrandbits(63), 0
        self._has_claimed = False
        self._renewed_at: float | None = None
        self._renewing = asyncio.Lock()

    async def is_alone(self) -> bool:
        self._check_home()
        async with self._renewing:
            if self._record.timelines and not self._has_claimed:
                await self._renew()
        if not self._record.wary_seconds:
            await self._look()
        return not self._record.wary_seconds

    async def keep_up(self) -> None:
        """Renew the claim, or withdraw it if there are no timelines. Call every `CLAIM_SECONDS`."""
        async with self._renewing:
            if self._record.timelines:
                await self._renew()
            elif self._record.claims:
                self._has_claimed, self._renewed_at = False, None
                await self._archive.delete(await self._look())
                self._record.save_claims([], self._record.wary_seconds)

    async def take_over(self) -> None:
        """Accept that whoever has used this owner before needs nothing of the archive any more."""
        record = self._record
        async with self._renewing:
            self._check_home()
            names = await self._look() if record.owner else []
            if record.is_shared:
                adopted = dict(record.claims) | dict(objects.numbers_in(names))
                record.save_claims(list(adopted.items()), WARY_SECONDS)
                self._renewed_at = None
                record.save_sharing(WARY_SECONDS, record.home, is_shared=False)

    def check_unshared(self) -> None:
        self._check_home()
        if self._record.is_shared:
            raise ArchiveShared(SHARED)

    def _check_home(self) -> None:
        """Notice a copy whose original has not run since, and so has stored no further claim."""
        record, home, last = self._record, self.home, self._record.home
        if home is None or home == last or not record.owner:
            return
        if home.may_share_with(last):
            self._note_other(home)
        else:
            record.save_sharing(record.wary_seconds, home, is_shared=record.is_shared)

    def _note_other(self, home: Home | None) -> None:
        self.sightings += 1
        self._record.save_sharing(WARY_SECONDS, home, is_shared=True)

    async def _renew(self) -> None:
        record, now = self._record, self._clock.monotonic()
        last, self._renewed_at = self._renewed_at, None
        is_due = record.wary_seconds or last is None or self._count % CLAIMS_PER_LOOK == 0
        older = await self._look() if is_due else []
        # Time in which the store failed does not count: the other manager could not claim either.
        calm = now - last if last is not None and not record.is_shared else 0
        self._count += 1
        claims = list((dict(record.claims) | {self._run: self._count}).items())
        record.save_claims(claims[-RUNS_KEPT:], max(0, record.wary_seconds - calm))
        await self._archive.put(objects.claim_name(record.owner, self._run, self._count), b"")
        await self._archive.delete(older)
        self._has_claimed, self._renewed_at = True, now

    async def _look(self) -> list[str]:
        """Return the names of all claims. A foreign one is recorded before it can be deleted."""
        record = self._record
        names = [each.name for each in await self._archive.listed(objects.claims_of(record.owner))]
        own = dict(record.claims) | {self._run: self._count}
        if any(count > own.get(run, 0) for run, count in objects.numbers_in(names)):
            self._note_other(record.home)
        return names


async def remove_objects(archive: Objects, names: Sequence[str], evidence: ObjectEvidence) -> None:
    if not evidence.covers(names):
        raise NoEvidence(f"{evidence} does not cover all of {names[:3]}")
    await archive.delete(names)


async def remove_unneeded(archive: Objects, evidence: OutsideWindows, taken_from: int) -> None:
    """Delete the objects that the kept times do not need.

    Slices of a base that began at `taken_from` or later stay, because it may still be growing.
    """
    timeline = evidence.timeline
    bases = await numbers_under(archive, objects.bases_of(timeline))
    needed = retention.stretches(bases, list(evidence.kept))
    staying = {began for began, _ in bases if retention.touched(needed, began, began)}
    old = [objects.base_name(timeline, *each) for each in bases if each[0] not in staying]
    await remove_objects(archive, old, evidence)
    await _remove_slices(archive, evidence, needed, taken_from)
    await _remove_segments(archive, evidence, needed)


async def remove_timeline(archive: Objects, evidence: OutsideWindows) -> None:
    """Delete a whole timeline, its own object last: a rebuilt record finds the rest by that."""
    timeline = evidence.timeline
    if evidence.kept:
        raise NoEvidence(f"the timeline {timeline} is still needed")
    for folder in (objects.bases_of(timeline), objects.data_of(timeline)):
        names, after = Names(archive, folder), ""
        while found := (await names.after(after)).names:
            await remove_objects(archive, found, evidence)
            after = found[-1]
    await remove_objects(archive, [objects.TIMELINES + timeline], evidence)


async def _remove_slices(
    archive: Objects, evidence: OutsideWindows, needed: list[retention.Stretch], taken_from: int
) -> None:
    """Delete the slices of the bases that began outside the needed stretches.

    The others stay even if their base is not listed. Its put may still arrive, though it has timed
    out or its process has ended, and restores would then choose that base.
    """
    timeline = evidence.timeline
    spared = [
        (objects.slices_of(timeline, at), objects.slices_of(timeline, min(until, taken_from)))
        for at, until in needed
    ]
    first, growing = objects.slices_of(timeline, 0), objects.slices_of(timeline, taken_from)
    names, after = Names(archive, objects.all_slices_of(timeline)), ""
    while after < growing and (found := (await names.after(after)).names):
        slices = [name for name in found if first <= name < growing]
        folders = {name[: len(first)] for name in slices}
        staying = {each for each in folders if any(low <= each <= high for low, high in spared)}
        old = [name for name in slices if name[: len(first)] not in staying]
        await remove_objects(archive, old, evidence)
        after = found[-1]
        if (folder := after[: len(first)]) in staying:
            after = max(after, folder + "z")  # past the rest of that base


async def _remove_segments(
    archive: Objects, evidence: OutsideWindows, needed: list[retention.Stretch]
) -> None:
    """Delete unneeded segments, without listing the needed stretches between them.

    The last segment of a page is judged again with the next page, which shows where it ends.
    """
    segments, place = Segments(archive, evidence.timeline), None
    undecided: list[retention.Segment] = []
    while found := (await segments.after(place))[0]:
        old = retention.unneeded(undecided + found, needed)
        names = [objects.segment_name(evidence.timeline, *each) for each in old]
        await remove_objects(archive, names, evidence)
        partition, begins = found[-1]
        stretch = retention.touched(needed, begins, begins)
        place = partition, min(stretch[1], retention.LAST_STAMP) if stretch else begins
        undecided = found[-1:]
