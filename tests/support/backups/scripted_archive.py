"""An archive manager in virtual time, with a catalog and partitions that the test plays."""

import asyncio

from stator_core.engine.partitions.archive_coverage import Cover
from stator_core.engine.partitions.state import place_key
from stator_core.errors import ServiceUnavailable
from stator_core.features.backups.archive import bundles, objects
from stator_core.features.backups.archive.objects import Slice
from stator_core.features.backups.evidence import outside_windows
from stator_core.model.formats import change_format
from stator_core.model.keys.key_format import HASH_SPACE
from stator_node.features.backups.archive.management.archive_manager import ArchiveManager
from stator_node.features.backups.archive.management.record import ArchiveRecord
from stator_node.features.backups.archive.partitions import Checkpoint, Progress
from stator_node.memory import MemoryItemStore
from support.backups.archived_node import SetClock
from support.backups.memory_store import MemoryBucket
from support.engine.scripted_links import music

LINE = "owner/line"


def cover(after, until):
    return Cover(0, HASH_SPACE, after, until, until)


def change(stamp, partition=1):
    """A record of the feed, which creates an item."""
    key = change_format.change_key(partition, stamp)
    return key, change_format.encode(key, 0, place_key(1, stamp), b"", b"{}", 0)


def store_segment(archive, covered, *stamps, partition=1, timeline=LINE):
    name = objects.segment_name(timeline, partition, covered.after)
    records = [change(each, partition) for each in stamps]
    archive.objects[name] = objects.encode_segment(name, [covered], records)
    return name


def store_bundle(archive, number, *parts):
    name = bundles.bundle_name("owner", 1, number)
    archive.objects[name] = bundles.encode_bundle(name, bundles.Bundle(1, True, parts))
    return name


def store_base(archive, began, ended, *slices, timeline=LINE):
    name = objects.base_name(timeline, began, ended)
    archive.objects[name] = objects.encode_base(name, slices)
    return name


class ScriptedArchive:
    """The table Music is empty, and has one partition.

    That writes the segments that it is asked for, unless it `is_silent`. `reported` replaces
    fields of its reports, and `asked` has the requests of each round.
    """

    def __init__(self, owner="owner", *, probes=False):
        self.tables, self.archive, self.clock = {"Music": music()}, MemoryBucket(), SetClock()
        self.disk, self.reported, self.asked, self.deleted = MemoryItemStore(), {}, [], {}
        self.is_silent = self.is_unable = self.is_stopped = False
        self.records_until = int
        self.nodes_owner, self._cursors, self._probes = "", {}, probes
        ArchiveRecord(self.disk).save_owner(owner)
        self.load()

    def load(self):
        """Make a new manager from what the disk has."""
        self.manager = ArchiveManager(
            self.disk, self, self, self.archive, self.clock, probes=self._probes
        )
        self.shared, self.record = self.manager.shared, self.manager.shared.record

    async def start(self, days=0):
        self.running = asyncio.create_task(self.manager.run())
        await asyncio.sleep(0.01)
        if days:
            await self.manager.set_recovery(self.table, days)
            await asyncio.sleep(0.3)
        return self

    async def halt(self):
        self.running.cancel()
        await asyncio.sleep(0.01)

    @property
    def table(self):
        return self.tables["Music"]

    def names(self, part):
        return sorted(name for name in self.archive.objects if part in name)

    def save(self, table):
        self.tables[table.name] = table

    def save_deleted(self, table):
        self.deleted[table.identifier] = table

    def kept(self):
        return [each for each in self.deleted.values() if each.is_kept]

    def known_owner(self):
        return self.nodes_owner

    def check_able(self):
        if self.is_unable:
            raise ServiceUnavailable("a node is silent")

    async def checkpoint(self, _table, above):
        stamp = max(self.shared.now(), above + 1)
        return Checkpoint(stamp, stamp)

    async def store_idle_covers(self, _timelines, _above):
        return []

    async def settled_covers(self, _timelines):
        return {}

    async def stored_covers(self, timelines, above):
        stamp, _ = await self.checkpoint(self.table, above)
        reports = [self._report(each, [stamp]) for each in timelines if not self.is_silent]
        return {each.timeline: [cover(stamp, stamp)] for each in reports}

    async def write_slice(self, table, began, start):
        name = f"{objects.slices_of(table.archive_timeline, began)}slice"
        self.archive.objects[name] = b""
        return Slice(name, start, place_key(table.identifier, HASH_SPACE), 0, 0), began + 1

    async def progress(self, _owner, requests, _interval_seconds):
        self.asked.append(requests)
        return [self._report(*each) for each in requests.items() if not self.is_silent]

    def _report(self, timeline, request):
        if (cursor := self._cursors.get(timeline, 0)) < max(request):
            store_segment(self.archive, cover(cursor, max(request)), timeline=timeline)
            cursor = self._cursors[timeline] = max(request)
        stamps = cursor, self.shared.now(), 0
        report = Progress(timeline, 0, HASH_SPACE - 1, *stamps, 0, 0, 0.0, False, None)
        return report._replace(**self.reported)

    def stop(self):
        self.is_stopped = True


def keeping(timeline, *times):
    """Return the evidence for removing all of a timeline that these times do not need."""
    return outside_windows(ArchiveRecord(MemoryItemStore()), timeline, times)
