"""`stator access explain`: asks a gateway's StatorExplainAccess, and says the answer in words."""

from __future__ import annotations

import json
import os
import sys
from collections.abc import Iterator
from pathlib import Path

from stator_core import text_files
from stator_core.json_types import Json
from stator_node.cli.access.arguments import ExplainSettings
from stator_node.cli.endpoint import Endpoint, Refused
from stator_node.printing import printable

FILE = "file://"
UNMATCHED = {
    None: "applies",
    "Principal": "names another principal",
    "Resource": "is about other resources",
    "Condition": "has a condition that fails",
}


def run(settings: ExplainSettings) -> int:
    """Returns the exit code: 0 if the question was answered, whichever way."""
    endpoint = Endpoint(settings.endpoint_url, os.environ)
    try:
        answer = endpoint.call("StatorExplainAccess", _question(settings))
    except Refused as error:
        print(error, file=sys.stderr)
        return 1
    print(json.dumps(answer) if settings.output == "json" else "\n".join(lines(answer)))
    return 0


def _question(settings: ExplainSettings) -> Json:
    request = settings.request
    if request is not None and request.startswith(FILE):
        try:
            request = text_files.text_of(Path(request.removeprefix(FILE)).read_bytes())
        except (OSError, text_files.NotText) as error:
            raise Refused(f"{settings.request} cannot be read: {error}") from None
    context: dict[str, list[str]] = {}
    for key, value in settings.context:
        context.setdefault(key.lower(), []).append(value)
    role, _, session = (settings.role or "").partition("/")
    return {
        "UserName": settings.user,
        "RoleName": role or None,
        "RoleSessionName": session or None,
        "Action": settings.action,
        "Resource": settings.resource,
        "Request": request,
        "Context": context,
    }


def lines(answer: Json) -> Iterator[str]:
    """Names and values are other people's text, so what a terminal would obey is escaped."""
    for line in _lines(answer):
        yield printable(line)


def _lines(answer: Json) -> Iterator[str]:
    yield f"{'Allowed' if answer['Allowed'] else 'Refused'}: {answer['Principal']}"
    if not answer["Results"]:
        yield "This request needs no permission."
    for result in answer["Results"]:
        yield ""
        yield f"{result['Action']} on {result['Resource']}"
        yield "  allowed" if result["Decision"] == "allowed" else f"  refused {result['Reason']}"
        if not result["Statements"]:
            yield "  no statement names this action"
        for statement in result["Statements"]:
            yield from _statement(statement)
        if missing := ", ".join(result["MissingKeys"]):
            yield f"  keys that statements read and the request lacks: {missing}"


def _statement(found: Json) -> Iterator[str]:
    sid = f" ({found['Sid']})" if found["Sid"] else ""
    yield (
        f"  {found['Effect']} in statement {found['Number']}{sid} of the {found['PolicyKind']} "
        f"policy {found['PolicyName']} {UNMATCHED[found['Unmatched']]}"
    )
    for failed in found["FailedConditions"]:
        yield f"    {failed['Operator']} {failed['Key']}: {_values(failed['Values'])}"
        for name, values in failed["Variables"].items():
            yield f"      ${{{name}}} is {_values(values) or 'absent'}"
        yield f"      the request has {_values(failed['RequestValues']) or 'no such key'}"


def _values(values: list[str]) -> str:
    return ", ".join(json.dumps(value, ensure_ascii=False) for value in values)
