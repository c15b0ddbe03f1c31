"""The operator's requests for the `Trigger` object shop/a, and changes of its table Music."""

import asyncio

from stator_node.features.operator_api.http_messages import OperatorRequest
from stator_node.features.operator_api.triggers import OperatorTriggers
from support.triggers.triggering import STREAM

TARGET = {"url": "http://f", "protocol": "invoke", "timeout_seconds": 3, "headers": {}}
SPEC = {"uid": "1", "table": "Music", "mapping": {"StartingPosition": "LATEST"}, "target": TARGET}
OFF = {"StreamEnabled": False}
WITH_ITEMS = {"StartingPosition": "EXISTING_ITEMS"}


async def put(music, **members):
    triggers = OperatorTriggers(music.kept, music.process.catalog, music.process.clock)
    return await triggers.put(OperatorRequest("PUT", ("triggers", "shop", "a"), {}, SPEC | members))


async def switch_stream(music, stream):
    await music.call("UpdateTable", TableName="Music", StreamSpecification=stream)
    await music.until(lambda: music.table.status == "ACTIVE")
    await asyncio.sleep(1)


async def new_stream(music):
    await switch_stream(music, OFF)
    await switch_stream(music, STREAM)


async def new_table(music):
    await music.call("DeleteTable", TableName="Music")
    await music.until(lambda: "Music" not in music.process.catalog.tables)
    await music.make_music()


def url(text):
    return {"url": text, "secrets": {}, "timeout_seconds": 5}
