"""The operator API's requests and refusals. Pure.

Invariants: what is not understood to the letter is refused, never guessed at; a JSON object is the
only body, on the way in and on the way out.
"""

from __future__ import annotations

import contextlib
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from http import HTTPStatus
from urllib.parse import parse_qsl

import orjson

from stator_core.errors import DynamoDBError
from stator_core.json_types import Members


class Refused(Exception):
    """A request that is not carried out. `reason` is one word, `message` says what to change."""

    def __init__(self, status: HTTPStatus, reason: str, message: str) -> None:
        super().__init__(message)
        self.status = status
        self.reason = reason
        self.message = message


@dataclass(frozen=True, slots=True)
class OperatorRequest:
    """A parsed request. `path` has the segments after the leading `/v1`."""

    method: str
    path: tuple[str, ...]
    query: Mapping[str, str] = field(default_factory=dict)
    members: Members = field(default_factory=dict)


def malformed(message: str) -> Refused:
    """Return the refusal of a request that this server cannot understand."""
    return Refused(HTTPStatus.BAD_REQUEST, "Malformed", message)


@contextlib.contextmanager
def refusing() -> Iterator[None]:
    """Turn DynamoDB's errors into Refused, with their names as the reasons."""
    try:
        yield
    except DynamoDBError as error:
        raise Refused(HTTPStatus(error.http_status), error.name(), error.message or "") from None


def parse_request(method: str, url: str, body: bytes) -> OperatorRequest:
    """Raises Refused."""
    path, _, query = url.partition("?")
    return OperatorRequest(method, _path(path), _query(query), _members(body))


def _members(body: bytes) -> Members:
    """Parse a body as a JSON object. An empty body has no members. Raises Refused."""
    if not body:
        return {}
    try:
        members = orjson.loads(body)
    except orjson.JSONDecodeError as error:
        raise malformed(f"the body is no JSON: {error}") from error
    if not isinstance(members, dict):
        raise malformed("the body is no JSON object")
    return members


def check_members(
    members: Members, known: Mapping[str, type], required: frozenset[str] = frozenset()
) -> Members:
    """Return the members if each is known and of its type, and none that is required is missing.

    Otherwise raise Refused, which names all that is wrong.
    """
    wrong = [f"{name} is not known here" for name in sorted(set(members) - set(known))]
    wrong += [f"{name} is missing" for name in sorted(required - set(members))]
    for name in sorted(set(members) & set(known)):
        # The types are compared exactly, because to Python a bool is an int.
        if type(members[name]) is not known[name]:
            wrong.append(f"{name} is no {_TYPE_WORDS[known[name]]}")
    if wrong:
        raise malformed("; ".join(wrong))
    return members


_TYPE_WORDS: Mapping[type, str] = {
    str: "string",
    int: "whole number",
    bool: "true or false",
    dict: "object",
    list: "list",
}


def _path(text: str) -> tuple[str, ...]:
    # Names of tables and nodes have none of the characters that would need an escape.
    if "%" in text or not text.startswith("/v1/"):
        raise Refused(HTTPStatus.NOT_FOUND, "NotFound", f"there is no {text}: paths begin with /v1")
    return tuple(text.removeprefix("/v1/").split("/"))


def _query(text: str) -> dict[str, str]:
    pairs = parse_qsl(text, keep_blank_values=True)
    if len({name for name, _ in pairs}) != len(pairs):
        raise malformed("a parameter of the query stands there twice")
    return dict(pairs)
