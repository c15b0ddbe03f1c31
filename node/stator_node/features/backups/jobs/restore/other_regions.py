"""Restores from another Region, which finds the source and serves its archive's objects.

So neither needs the other's object store or keys. Each message is {"archive": {"call", …}}:

    find     "arn", and for a table "seconds"    the source
    keep     "arn", "pin", "moment"              whether the archive has all of it yet
    get      "pin", "name", "offset"             a part of an object, in base64
    listed   "pin", "prefix"                     and `page`: as `bucket.Objects`
    release  "pin"

Invariants: only objects of the retained table are handed over; a retained point that is not used
for a day goes.
"""

from __future__ import annotations

import asyncio
import base64
from contextlib import suppress
from functools import partial
from typing import Any, Final

from stator_core.errors import DynamoDBError, ValidationException
from stator_core.features.backups.archive import objects
from stator_core.features.backups.archive.timelines import Moment
from stator_core.features.backups.requests import backup
from stator_core.json_types import Members
from stator_core.model.formats.object_format import NotRestorable
from stator_core.model.tables import table as tables
from stator_core.model.tables.arn import region_of
from stator_core.requests.members.constraints import table_name_of
from stator_node.engine.object_store.bucket import (
    Listed,
    NoSuchObject,
    ObjectDamaged,
    Page,
    StoreFailed,
)
from stator_node.features.backups.jobs.context import BackupContext
from stator_node.features.backups.jobs.restore.sources import Source, Sources
from stator_node.interfaces import AskRegion

MESSAGE: Final = "archive"
NOTE: Final = "for-region"  # of a retained point
PART_BYTES: Final = 1 << 20
OBJECTS_KEPT: Final = 8  # in memory, between the parts of each
UNUSED_SECONDS: Final = 86_400
WHOLE_SECONDS: Final = 0.5


class RemoteSources:
    """The side that restores. `region` is the name of this Region."""

    def __init__(self, region: str, ask: AskRegion) -> None:
        self.region = region
        self._ask = ask

    async def find(self, arn: str, seconds: float | None = None) -> Source | None:
        """Find the source of an ARN, or None if its Region is unknown. Raises DynamoDBError."""
        reply = await self._call(region_of(arn), call="find", arn=arn, seconds=seconds)
        if reply is None:
            return None
        of, moment = tables.from_json(reply["table"]), Moment(*reply["moment"])
        return Source(of, moment, reply["seconds"], reply["backup_arn"], remote_arn=arn)

    async def objects(self, arn: str, point: str, moment: Moment) -> RemoteObjects:
        """Wait until that Region has all of the source. Raises NotRestorable, StoreFailed."""
        while True:
            kept = await self.read(arn, call="keep", pin=point, moment=list(moment))
            if kept["is_whole"]:
                return RemoteObjects(self, arn, kept["pin"])
            await asyncio.sleep(WHOLE_SECONDS)

    async def release(self, arn: str, point: str) -> None:
        with suppress(DynamoDBError):
            await self._call(region_of(arn), call="release", pin=point)

    async def read(self, arn: str, **asked: Any) -> Members:
        """Send a call to the ARN's Region, and return its reply.

        Raises NotRestorable, StoreFailed.
        """
        region = region_of(arn)
        try:
            reply = await self._call(region, arn=arn, **asked)
        except DynamoDBError as error:
            raise StoreFailed(f"the archive of Region {region} is unavailable: {error}") from None
        if reply is None:
            raise StoreFailed(f"Region {region} is no longer among the known Regions")
        if "lost" in reply:
            raise NotRestorable(f"in Region {region}, {reply['lost']}")
        return reply

    async def _call(self, region: str, **asked: Any) -> Members | None:
        answer = await self._ask(region, {MESSAGE: asked})
        if answer is not None and MESSAGE not in answer:
            raise ValidationException(f"Region {region} cannot be restored from: it has no archive")
        return answer and answer[MESSAGE]


class RemoteObjects:
    """The `bucket.ReadableObjects` of one retained point in another Region."""

    def __init__(self, sources: RemoteSources, arn: str, point: str) -> None:
        self._read = partial(sources.read, arn, pin=point)

    async def get(self, name: str) -> bytes:
        content = bytearray()
        while True:
            reply = await self._read(call="get", name=name, offset=len(content))
            content += base64.b64decode(reply["part"])
            if len(content) >= reply["size"]:
                return bytes(content)

    async def listed(self, prefix: str) -> list[Listed]:
        return [Listed(*each) for each in (await self._read(call="listed", prefix=prefix))["all"]]

    async def page(self, folder: str, after: str) -> Page:
        return Page(*(await self._read(call="page", prefix=folder, after=after))["page"])


class SharedArchive:
    """The side that has the source."""

    def __init__(self, context: BackupContext) -> None:
        self._context = context
        self._sources = Sources(context)
        self._used: dict[str, float] = {}  # by retained point
        self._objects: dict[str, bytes] = {}

    async def receive(self, sender: str, asked: Members) -> Members:
        """Answer a call from another Region. Raises DynamoDBError, StorageFailed, StoreFailed."""
        if asked["call"] == "find":
            return {MESSAGE: await self._find(asked["arn"], asked["seconds"])}
        try:
            return {MESSAGE: await self._of_point(sender, asked)}
        except (NotRestorable, NoSuchObject, ObjectDamaged) as error:
            return {MESSAGE: {"lost": str(error)}}

    async def release_unused(self) -> None:
        archive_manager, now = self._context.archive_manager, self._context.clock.monotonic()
        points = [
            name for name, point in archive_manager.retained_points.items() if NOTE in point.note
        ]
        self._used = {name: self._used.get(name, now) for name in points}
        self._objects.clear()
        for name in points:
            if now - self._used[name] > UNUSED_SECONDS:
                archive_manager.release(name)

    async def _find(self, arn: str, seconds: float | None) -> Members:
        if "/backup/" in arn:
            source = await self._sources.of_own_backup(arn)
        else:
            source = await self._sources.of_table(table_name_of(arn), seconds, by_rules=True)
        return {
            "table": tables.to_json(source.table),
            "moment": list(source.moment),
            "seconds": source.seconds,
            "backup_arn": source.backup_arn,
        }

    async def _of_point(self, sender: str, asked: Members) -> Members:
        manager, archive = self._context.archive_manager, self._context.store.archive
        name = self._keep(sender, asked) if asked["call"] == "keep" else asked["pin"]
        point = manager.retained_points.get(name)
        if asked["call"] == "release":
            if point is not None and point.note.get(NOTE) == sender:
                manager.release(name)
            return {}
        manager.check_found()
        if point is None or manager.failure_of(name):
            raise NotRestorable(manager.failure_of(name) or "the source is no longer kept")
        self._used[name] = self._context.clock.monotonic()
        if asked["call"] == "keep":
            return {"pin": name, "is_whole": bool(point.whole_at)}
        desired = asked["name" if asked["call"] == "get" else "prefix"]
        if not desired.startswith(objects.data_of(point.moment.timeline)) or ".." in desired:
            raise NotRestorable(f"{desired} is no object of the source")
        if asked["call"] == "listed":
            return {"all": [tuple(each) for each in await archive.listed(desired)]}
        if asked["call"] == "page":
            return {"page": tuple(await archive.page(desired, asked["after"]))}
        return await self._part(desired, asked["offset"])

    async def _part(self, name: str, offset: int) -> Members:
        content = self._objects.pop(name, b"") or await self._context.store.archive.get(name)
        if offset + PART_BYTES < len(content) and len(self._objects) < OBJECTS_KEPT:
            self._objects[name] = content
        part = base64.b64encode(content[offset : offset + PART_BYTES]).decode()
        return {"part": part, "size": len(content)}

    def _keep(self, sender: str, asked: Members) -> str:
        """Retain the source, and return the point's name. A backup already has a point."""
        archive_manager, arn, name = self._context.archive_manager, asked["arn"], asked["pin"]
        if "/backup/" in arn:
            return backup.pin_name(arn)
        if name not in archive_manager.retained_points:
            table = self._context.catalog.tables.get(table_name_of(arn))
            moment = Moment(*asked["moment"])
            window = table and archive_manager.window(table)
            if not (table and window and window.timeline == moment.timeline):
                raise NotRestorable("the source table was deleted, or its recovery switched off")
            archive_manager.retain(name, table, moment, {NOTE: sender})
        return str(name)
