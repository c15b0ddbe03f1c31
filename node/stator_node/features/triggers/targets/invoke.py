"""Calls a function as Lambda's Invoke does: one POST with the whole event."""

from __future__ import annotations

from typing import Final
from urllib.parse import urlsplit

from stator_core.features.triggers import outcomes
from stator_core.features.triggers.batches import Event
from stator_core.features.triggers.outcomes import Outcome
from stator_core.features.triggers.trigger import Settings, Target
from stator_node.features.triggers.targets.posts import Post

HEADERS: Final = {"Content-Type": "application/json", "X-Amz-Invocation-Type": "RequestResponse"}


def path_of(function: str) -> str:
    return f"/2015-03-31/functions/{function}/invocations"


def url_of(url: str, function: str) -> str:
    """Return the URL, with Invoke's path added if it has none."""
    parts = urlsplit(url)
    return parts._replace(path=parts.path or path_of(function)).geturl()


async def send(post: Post, target: Target, settings: Settings, event: Event) -> Outcome:
    """Invoke the function. Any 2xx counts as 200, since a plain web server may answer 204."""
    answer = await post(target, event.json(), HEADERS)
    if not 200 <= answer.status < 300:
        return answer.failure()
    return outcomes.of_answer(settings, event, answer.body, is_error=answer.is_error)
