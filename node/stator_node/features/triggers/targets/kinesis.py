"""Sends records by Kinesis' PutRecords. An event without records asks if the stream is there."""

from __future__ import annotations

from typing import Final

import orjson

from stator_core.features.triggers import kinesis
from stator_core.features.triggers.batches import Event
from stator_core.features.triggers.outcomes import Outcome
from stator_core.features.triggers.trigger import Definition
from stator_core.json_types import Json
from stator_core.model.tables.arn import region_of
from stator_node.features.triggers.targets.posts import Answer, Post, note_result
from stator_node.features.triggers.targets.signing import signed

CONTENT_TYPE: Final = "application/x-amz-json-1.1"


async def send(post: Post, definition: Definition, event: Event) -> Outcome:
    target, arn, records = definition.target, definition.function, event.records
    assert target is not None

    async def ask(operation: str, members: Json) -> Answer:
        body = orjson.dumps(members)
        headers = {"content-type": CONTENT_TYPE, "x-amz-target": f"Kinesis_20131202.{operation}"}
        return await post(target, body, signed(target, body, headers, "kinesis", region_of(arn)))

    if not records:
        answer = await ask("DescribeStreamSummary", kinesis.naming(arn))
        return kinesis.of_summary(answer.status, answer.body)
    puts = kinesis.Puts(records)
    for places in puts.requests():
        members = kinesis.put_records(arn, [records[i] for i in places])
        await note_result(puts, places, ask("PutRecords", members))
    return puts.outcome()
