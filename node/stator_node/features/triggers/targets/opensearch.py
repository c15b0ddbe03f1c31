"""Keeps an index of OpenSearch or Elasticsearch equal to a table, by the bulk API.

    opensearch+http[s]://HOST[:PORT]/INDEX[?region=REGION[&service=es|aoss]]

With a Region, requests are signed for AWS. The core's `opensearch.py` says what is promised.
"""

from __future__ import annotations

import base64
import re
import time
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import replace
from hashlib import sha256
from typing import Final
from urllib.parse import parse_qsl, urlsplit

import orjson

from stator_core.features.triggers import opensearch, outcomes, search_errors
from stator_core.features.triggers.batches import Event
from stator_core.features.triggers.outcomes import Outcome
from stator_core.features.triggers.trigger import HAS_NO_WINDOWS, Definition, Target
from stator_node.features.triggers.targets import credentials, signing
from stator_node.features.triggers.targets.credentials import API_KEY, PASSWORD, USER
from stator_node.features.triggers.targets.posts import Answer, NoAnswer, Post, note_result

FORM: Final = "opensearch+http[s]://HOST[:PORT]/INDEX[?region=REGION[&service=es|aoss]]"
CHECK_SECONDS: Final = 10.0  # so soon it is noticed that somebody has deleted or replaced the index
SERVERLESS: Final = "aoss"
_PATH: Final = re.compile(r"(?:/\w[\w.~-]*)*/[a-z0-9][a-z0-9._-]{0,254}", re.ASCII)
_RESULTS: Final = "errors,error,items.*.status,items.*.error,items.*._index"  # all that is needed

# By URL: when its index was last found in order, and the names by which that index answers.
_checked: dict[str, tuple[float, tuple[str, ...]]] = {}


def target_of(url: str, secrets: Mapping[str, str]) -> Target:
    """Return the target of an index's URL. Raises ValueError."""
    parts = urlsplit(url.partition("+")[2])
    options = dict(parse_qsl(parts.query, keep_blank_values=True))
    if not parts.hostname or not options.keys() <= {"region", "service"}:
        raise ValueError(f"the URL of an index is {FORM}")
    if not _PATH.fullmatch(parts.path):
        raise ValueError("the URL must end in the index's name, of a-z, 0-9, and then also . _ -")
    if not options:
        headers = {name: secrets[name] for name in (USER, PASSWORD) if name in secrets}
        if API_KEY in secrets and not headers:
            headers = {"Authorization": f"ApiKey {_encoded(secrets[API_KEY])}"}
    elif options.get("service", "es") not in ("es", SERVERLESS):
        raise ValueError("the service is es or aoss")
    elif not re.fullmatch(r"[a-z0-9-]+", options.get("region", "")):
        raise ValueError("signed requests need a Region, such as ?region=us-east-1")
    else:
        headers = credentials.of_aws(secrets)
    return Target(parts.geturl(), "opensearch", headers=headers)


def _encoded(api_key: str) -> str:
    """Return an API key in base64. Elastic also shows keys as ID:KEY. Raises ValueError."""
    if not re.fullmatch(r"[!-~]+", api_key):
        raise ValueError(f"{API_KEY} must be one word: the key's `encoded` value, or ID:KEY")
    return base64.b64encode(api_key.encode()).decode() if ":" in api_key else api_key


async def send(post: Post, definition: Definition, event: Event) -> Outcome:
    target = definition.target
    assert target is not None
    if event.is_bare:
        return outcomes.failed("A search index takes only the changes of a table")
    if event.window is not None:
        return outcomes.failed(HAS_NO_WINDOWS, is_away=True)
    try:
        if (fault := await _prepare(post, target, was_fed=definition.has_fed_index)) is not None:
            return fault
    except NoAnswer as error:
        return error.failure()._replace(is_away=True)
    # The index gives up on a shard well before the call does, so it keeps no forgotten request.
    path = f"/_bulk?timeout={int(target.timeout_seconds * 1000 / 3)}ms&filter_path={_RESULTS}"
    bulk = opensearch.Bulk(event.records, _checked[target.url][1])
    may_bisect = definition.settings.bisects and len(event.records) > 1
    for actions in bulk.requests():
        body = b"".join(it.lines for it in actions)
        asking = _ask(post, target, "POST", path, body)
        await note_result(bulk, actions, asking, may_bisect=may_bisect)
    if (outcome := bulk.outcome()).problem is not None:
        _checked.pop(target.url, None)  # It may come back without its index.
    if search_errors.has_met_field_limit(outcome):
        with suppress(NoAnswer):
            answer = await _ask(post, target, "GET", "/_mapping")
            mappings = next(iter(opensearch.mappings_by_index(answer.body).values()), {})
            outcome = search_errors.with_widest_attribute(outcome, mappings)
    return outcome


async def _prepare(post: Post, target: Target, *, was_fed: bool) -> Outcome | None:
    """Make the index if it is absent: the bulk API would make it with the wrong mappings.

    One that `was_fed` is not made again, because it would stay partial and look whole.
    Returns what is wrong with it. Raises NoAnswer.
    """
    if target.url in _checked and time.monotonic() - _checked[target.url][0] < CHECK_SECONDS:
        return None
    answer = await _ask(post, target, "GET", "/_mapping")
    if answer.status == 404 and was_fed:
        return outcomes.failed(opensearch.IS_LOST, is_away=True)
    if answer.status == 404:
        # A serverless collection manages its own settings.
        settings = {} if _options(target).get("service") == SERVERLESS else opensearch.SETTINGS
        body = orjson.dumps({"settings": settings, "mappings": opensearch.MAPPINGS})
        made = await _ask(post, target, "PUT", "", body)
        if made.status == 400 and b"gc_deletes" in made.body:  # So does Elastic's serverless.
            body = orjson.dumps({"mappings": opensearch.MAPPINGS})
            made = await _ask(post, target, "PUT", "", body)
        # Whether it is there counts, since another partition's leader may have been first.
        answer = await _ask(post, target, "GET", "/_mapping")
        if answer.status != 200 and made.status != 200:
            answer = made
    if answer.status != 200:
        return opensearch.failure_of(answer.status, answer.body)
    if (fault := opensearch.fault_of_mappings(answer.body, was_fed=was_fed)) is None:
        names = target.place.rpartition("/")[2], *opensearch.mappings_by_index(answer.body)
        _checked[target.url] = time.monotonic(), names
    return fault


async def _ask(post: Post, target: Target, method: str, path: str, body: bytes = b"") -> Answer:
    """Send a request to the index. `path` follows the index's name."""
    asked, options = replace(target, url=target.url.partition("?")[0] + path), _options(target)
    headers = {"Content-Type": "application/x-ndjson" if method == "POST" else "application/json"}
    if options:
        headers["X-Amz-Content-Sha256"] = sha256(body).hexdigest()  # Serverless demands it.
        scope = options.get("service", "es"), options["region"]
        headers = signing.signed(asked, body, headers, *scope, method=method)
    return await post(asked, body, headers, method=method)


def _options(target: Target) -> dict[str, str]:
    return dict(parse_qsl(urlsplit(target.url).query))
