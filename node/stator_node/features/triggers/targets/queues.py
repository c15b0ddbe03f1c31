"""Sends messages to a queue by SQS's SendMessageBatch, or to a topic by SNS's PublishBatch.

    sqs+https://HOST/ACCOUNT/QUEUE[?region=REGION]
    sns+https://HOST/ACCOUNT/TOPIC[?region=REGION]

The target's `headers` are the credentials of AWS. They sign, and are not sent.
"""

from __future__ import annotations

import asyncio
import re
from collections.abc import Mapping
from dataclasses import replace
from typing import Final
from urllib.parse import urlencode, urlsplit

import orjson

from stator_core.features.triggers import outcomes, queues
from stator_core.features.triggers.batches import Event
from stator_core.features.triggers.outcomes import Outcome
from stator_core.features.triggers.queues import Address
from stator_core.features.triggers.trigger import Definition, Target
from stator_core.json_types import Json
from stator_node.features.triggers.targets import credentials
from stator_node.features.triggers.targets.cloudevents import TOO_SLOW
from stator_node.features.triggers.targets.posts import Answer, Post, note_result
from stator_node.features.triggers.targets.signing import signed

DEFAULT_REGION: Final = "us-east-1"
_PATH: Final = re.compile(r"/(\d{12})/([\w-]{1,256}(?:\.fifo)?)", re.ASCII)
_QUERY: Final = re.compile(r"(?:region=([a-z0-9-]{1,40}))?")
_REGION_IN_HOST: Final = re.compile(r"\b(?:sqs|sns)(?:-fips)?\.([a-z]+(?:-[a-z]+)+-\d+)\.")
_OF_SQS: Final = {
    "content-type": "application/x-amz-json-1.0",
    "x-amz-target": "AmazonSQS.SendMessageBatch",
    "x-amzn-query-mode": "true",  # as AWS's SDKs send it
}
_OF_SNS: Final = {"content-type": "application/x-www-form-urlencoded; charset=utf-8"}


def target_of(url: str, secrets: Mapping[str, str]) -> Target:
    """Return the target of a queue's or topic's URL. Raises ValueError."""
    service, _, plain = url.partition("+")
    target = Target(plain, "sqs" if service.lower() == "sqs" else "sns")
    address_of(target)
    return replace(target, headers=credentials.of_aws(secrets))


def address_of(target: Target) -> Address:
    """Parse a target's URL. Raises ValueError, but not for one that `target_of` has made."""
    url, service = urlsplit(target.url), target.protocol
    path, query = _PATH.fullmatch(url.path), _QUERY.fullmatch(url.query)
    if not url.hostname or path is None or query is None:
        form = f"{service}+http[s]://HOST[:PORT]/ACCOUNT/NAME[?region=REGION]"
        raise ValueError(f"the URL is {form}, and an account has 12 digits")
    in_host = _REGION_IN_HOST.search(url.hostname)
    region = query[1] or (in_host[1] if in_host else DEFAULT_REGION)
    return Address(service, f"{url.scheme}://{url.netloc}", region, path[1], path[2])


async def send(post: Post, definition: Definition, event: Event) -> Outcome:
    """Send the messages.

    No request begins after the timeout, so the caller can store its cursor.
    """
    target, now = definition.target, asyncio.get_running_loop().time
    assert target is not None
    address, due = address_of(target), now() + target.timeout_seconds
    sends = queues.Sends(address, [*queues.messages_of(event)])
    for number, places in enumerate(sends.requests()):
        if number and now() > due:
            sends.note_failure(outcomes.failed(TOO_SLOW, is_away=True))
            break
        await note_result(sends, places, _ask(post, target, address, sends.members(places)))
    outcome = sends.outcome()
    if event.is_bare and outcome.refused:  # It is no change, so no dead letter would keep it.
        return outcomes.failed(outcome.refused[0][1])
    return outcome


async def _ask(post: Post, target: Target, address: Address, members: Json) -> Answer:
    if address.service == "sqs":
        body, headers = orjson.dumps(members), _OF_SQS
    else:
        body, headers = urlencode(members).encode(), _OF_SNS
    root = replace(target, url=f"{address.endpoint}/")
    return await post(root, body, signed(root, body, headers, address.service, address.region))
