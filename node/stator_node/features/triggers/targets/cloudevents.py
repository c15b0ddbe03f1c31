"""Sends each record as one CloudEvent in binary mode, in order, until one fails.

Every status but 2xx is a failure, and so is the error of a Lambda runtime. Knative would drop an
event after most of 4xx; here it is retried, and at last becomes a dead letter.

A batch that outlasts the timeout counts as an error, and goes on with its next record.
"""

from __future__ import annotations

import asyncio
from typing import Final

import orjson

from stator_core.features.triggers import outcomes
from stator_core.features.triggers.batches import Event
from stator_core.features.triggers.outcomes import Outcome
from stator_core.features.triggers.records import Record
from stator_core.features.triggers.trigger import Settings, Target
from stator_core.times import time_text
from stator_node.features.triggers.targets.posts import NoAnswer, Post

TYPE: Final = "dynamodb.stream"  # and then insert, modify or remove
TOO_SLOW: Final = "A batch has taken longer than the timeout, and goes on: choose a smaller one"


async def send(post: Post, target: Target, _: Settings, event: Event) -> Outcome:
    """Send the records. No POST begins after the timeout, so the caller can store its cursor."""
    now = asyncio.get_running_loop().time
    due = now() + target.timeout_seconds
    for done, record in enumerate(event.records):
        if done and now() > due:
            return outcomes.failed(TOO_SLOW, done, is_away=True)
        try:
            answer = await post(target, record.json, _headers(record))
        except NoAnswer as error:
            return error.failure(done)
        if not 200 <= answer.status < 300:
            return answer.failure(done)
        if (failure := outcomes.failure_in(answer.body, is_error=answer.is_error)) is not None:
            return failure._replace(done=done)
    return Outcome(len(event.records))


def _headers(record: Record) -> dict[str, str]:
    shown = orjson.loads(record.json)
    return {
        "Content-Type": "application/json",
        "ce-specversion": "1.0",
        "ce-id": record.event_id,
        "ce-source": shown["eventSourceARN"],
        "ce-type": f"{TYPE}.{shown['eventName'].lower()}",
        "ce-time": time_text(shown["dynamodb"]["ApproximateCreationDateTime"]),
    }
