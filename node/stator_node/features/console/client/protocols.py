"""Each service's requests and answers as HTTP. An operation is named as in `services.py`."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from typing import Any, Final, NamedTuple
from urllib.parse import quote, urlencode
from xml.etree import ElementTree

import orjson

from stator_core.answers import error_of, object_of
from stator_core.json_types import Json
from stator_core.services import LAMBDA
from stator_node.api.http.services.definitions import SERVICES
from stator_node.api.http.services.rest import ROUTES

STREAMS: Final = "streams"  # signed for DynamoDB, under another target
_DYNAMODB: Final = {"": "DynamoDB_20120810", STREAMS: "DynamoDBStreams_20120810"}
_SERVICES: Final = {each.name: each for each in SERVICES}
_ROUTES: Final = {each.operation: each for each in ROUTES}
_IN_PATH: Final = re.compile(r"\(\?P<(\w+)>[^)]*\)")


class HttpRequest(NamedTuple):
    """An unsigned request. `service` is named in its signature; `target` is path and query."""

    service: str
    method: str
    target: str
    headers: dict[str, str]
    body: bytes


def request_of(operation: str, members: Mapping[str, Any]) -> HttpRequest:
    service, _, name = operation.rpartition(":")
    if service == LAMBDA:
        return _rest(name, dict(members))
    if service in _DYNAMODB:
        service, target, kind = "dynamodb", _DYNAMODB[service], "application/x-amz-json-1.0"
    elif (defined := _SERVICES[service]).target:
        target, kind = defined.target, defined.json_type.decode()
    else:
        form = urlencode([("Action", name), ("Version", defined.version), *_fields("", members)])
        headers = {"content-type": "application/x-www-form-urlencoded"}
        return HttpRequest(service, "POST", "/", headers, form.encode())
    headers = {"content-type": kind, "x-amz-target": f"{target}.{name}"}
    return HttpRequest(service, "POST", "/", headers, orjson.dumps(members))


def answer_of(body: bytes) -> Json:
    """Parse an answer in JSON or XML. Raises ValueError.

    In XML every value is text, and an empty list is an empty text.
    """
    if not body.startswith(b"<"):
        answer = object_of(body)
    else:
        try:
            answer = _value(ElementTree.fromstring(body)[0]) or {}
        except (ElementTree.ParseError, IndexError) as error:
            raise ValueError(error) from None
    if not isinstance(answer, dict):
        raise ValueError("no structure")
    return answer


def failure_of(headers: Mapping[str, str], body: bytes) -> tuple[str, str, Json]:
    """Return the error's code, its message and all its members. Raises ValueError."""
    members = answer_of(body)
    name, message = error_of(members)
    code = name or members.get("Code") or headers.get("x-amzn-errortype")
    if not isinstance(code, str):
        raise ValueError("no error's name")
    return code, message, members


def _rest(name: str, members: Json) -> HttpRequest:
    route = _ROUTES[name]
    path = _IN_PATH.sub(lambda part: quote(members.pop(part[1]), safe=""), route.path)
    asked = {each: members.pop(each) for each in route.query.split() if each in members}
    target = f"{path}?{urlencode(asked, doseq=True, quote_via=quote)}" if asked else path
    body = orjson.dumps(members) if route.method in (b"POST", b"PUT") else b""
    headers = {"content-type": "application/json"}
    return HttpRequest(LAMBDA, route.method.decode(), target, headers, body)


def _fields(name: str, value: Any) -> Iterator[tuple[str, str]]:
    if isinstance(value, Mapping):
        for member, each in value.items():
            yield from _fields(f"{name}.{member}".lstrip("."), each)
    elif isinstance(value, list):
        for number, each in enumerate(value, 1):
            yield from _fields(f"{name}.member.{number}", each)
    else:
        yield name, str(value).lower() if isinstance(value, bool) else str(value)


def _value(element: ElementTree.Element) -> Any:
    children = [(each.tag.rpartition("}")[2], _value(each)) for each in element]
    if not children:
        return element.text or ""
    return [each for _, each in children] if children[0][0] == "member" else dict(children)
