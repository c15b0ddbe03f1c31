"""Lambda's protocol: method and path name the operation, and path, query and body its members."""

from __future__ import annotations

import re
from typing import Any, Final, NamedTuple
from urllib.parse import unquote

import orjson

from stator_core.errors import SerializationException, UnknownOperationException
from stator_core.services import ServiceError
from stator_node.api.http.response import PLAIN_JSON_TYPE, Answer
from stator_node.api.http.services.definitions import LAMBDA_SERVICE
from stator_node.api.sigv4_claim import Headers, query_pairs, split_target, text

NOT_SERVED: Final = (
    "Of Lambda's API, Stator serves event source mappings and their tags, and shows functions. It "
    "takes no code and no URL: bind a function with --function, or with a Trigger object."
)
_DATED: Final = re.compile(rb"/20\d\d-\d\d-\d\d/")
_MAPPINGS: Final = "/2015-03-31/event-source-mappings"
_MAPPING: Final = _MAPPINGS + "/(?P<UUID>[^/]+)"
_FUNCTIONS: Final = "/2015-03-31/functions"
_FUNCTION: Final = _FUNCTIONS + "/(?P<FunctionName>[^/]+)"
_TAGS: Final = "/2017-03-31/tags/(?P<Resource>[^/]+)"


class Route(NamedTuple):
    """One of Lambda's operations. `query` names the members that are in the query string."""

    operation: str
    method: bytes
    path: str
    status: int = 200
    query: str = ""


# tests/node/api/http/services/test_rest.py holds these against botocore's model.
ROUTES: Final = (
    Route("CreateEventSourceMapping", b"POST", _MAPPINGS, 202),
    Route(
        "ListEventSourceMappings",
        b"GET",
        _MAPPINGS,
        query="EventSourceArn FunctionName Marker MaxItems",
    ),
    Route("GetEventSourceMapping", b"GET", _MAPPING),
    Route("UpdateEventSourceMapping", b"PUT", _MAPPING, 202),
    Route("DeleteEventSourceMapping", b"DELETE", _MAPPING, 202),
    Route("ListTags", b"GET", _TAGS),
    Route("TagResource", b"POST", _TAGS, 204),
    Route("UntagResource", b"DELETE", _TAGS, 204, "tagKeys"),
    Route("ListFunctions", b"GET", _FUNCTIONS, query="Marker MaxItems"),
    Route("GetFunction", b"GET", _FUNCTION, query="Qualifier"),
    Route("GetFunctionConfiguration", b"GET", _FUNCTION + "/configuration", query="Qualifier"),
)


class RestDialect:
    """The dialect of Lambda's REST API, made for one request."""

    service = LAMBDA_SERVICE

    def __init__(self, method: bytes, url: bytes) -> None:
        path, self._query = split_target(url)
        self._route: Route | None = None
        self._in_path: dict[str, str] = {}
        for route in ROUTES if _DATED.match(path) else ():
            if route.method == method and (found := re.fullmatch(f"{route.path}/?", text(path))):
                self._route = route
                self._in_path = {name: unquote(it) for name, it in found.groupdict().items()}

    def is_spoken(self, path: bytes, headers: Headers, body: bytes) -> bool:
        return _DATED.match(path) is not None

    def route(self) -> Route:
        """Return the request's route. Raises UnknownOperationException."""
        if self._route is None:
            raise UnknownOperationException(NOT_SERVED)
        return self._route

    def read(self, path: bytes, headers: Headers, body: bytes) -> tuple[str, Any]:
        route = self.route()
        try:
            members = orjson.loads(body or b"{}")
        except orjson.JSONDecodeError:
            raise SerializationException("The body is no JSON") from None
        if not isinstance(members, dict):
            raise SerializationException("The request must be a structure")
        return route.operation, members | self._in_query(route) | self._in_path

    def _in_query(self, route: Route) -> dict[str, Any]:
        members: dict[str, Any] = {}
        for name, value in ((text(name), value) for name, value in query_pairs(self._query)):
            if name not in route.query.split():
                continue
            if name == "tagKeys":
                members.setdefault("TagKeys", []).append(value.decode(errors="replace"))
            elif name == "MaxItems" and re.fullmatch(rb"-?\d{1,9}", value):
                members[name] = int(value)
            else:
                members[name] = value.decode(errors="replace")
        return members

    def result(self, operation: str, answer: bytes, request_id: bytes) -> Answer:
        status = self.route().status
        return Answer(status, b"" if status == 204 else answer, PLAIN_JSON_TYPE)

    def failure(self, error: ServiceError, request_id: bytes) -> Answer:
        blamed = "Service" if error.status >= 500 else "User"
        body = orjson.dumps({"Type": blamed, "message": error.message or error.code})
        header = f"x-amzn-ErrorType: {error.shape}\r\n".encode()
        return Answer(error.status, body, PLAIN_JSON_TYPE, header)
