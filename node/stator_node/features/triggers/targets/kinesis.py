"""Sends records by Kinesis' PutRecords. An event without records asks whether the stream is there.

The target's `headers` are the credentials, by the names of AWS's variables. They sign, and are not
sent.
"""

from __future__ import annotations

import time
from dataclasses import replace
from typing import Final
from urllib.parse import urlsplit

import orjson

from stator_core.features.triggers import kinesis
from stator_core.features.triggers.batches import Event
from stator_core.features.triggers.outcomes import Outcome
from stator_core.features.triggers.trigger import Definition, Json, Target
from stator_core.model.tables.arn import region_of
from stator_node.api.access_key_forms import AccessKey
from stator_node.api.sigv4_signing import with_signature
from stator_node.features.triggers.targets.posts import Answer, NoAnswer, Post

KEY_ID, SECRET, TOKEN = "AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN"
CONTENT_TYPE: Final = "application/x-amz-json-1.1"


async def send(post: Post, definition: Definition, event: Event) -> Outcome:
    target, arn, records = definition.target, definition.function, event.records
    assert target is not None

    async def ask(operation: str, members: Json) -> Answer:
        body = orjson.dumps(members)
        # By the machine's time: that of `--test-clock` would not be taken.
        headers = signed_headers(target, region_of(arn), operation, body, time.time())
        return await post(replace(target, headers={}), body, headers)

    if not records:
        answer = await ask("DescribeStreamSummary", kinesis.naming(arn))
        return kinesis.of_summary(answer.status, answer.body)
    puts = kinesis.Puts(records)
    for places in puts.requests():
        try:
            answer = await ask("PutRecords", kinesis.put_records(arn, [records[i] for i in places]))
        except NoAnswer as error:
            puts.note_failure(error.failure())
        else:
            puts.note_answer(places, answer.status, answer.body)
    return puts.outcome()


def signed_headers(
    target: Target, region: str, operation: str, body: bytes, now: float
) -> dict[str, str]:
    keys = target.headers
    headers = {
        "content-type": CONTENT_TYPE,
        "host": urlsplit(target.url).netloc,
        "x-amz-target": f"Kinesis_20131202.{operation}",
    }
    key = AccessKey(keys[KEY_ID], keys[SECRET], session_token=keys.get(TOKEN))
    return with_signature(headers, body, key, region, b"kinesis", now)
