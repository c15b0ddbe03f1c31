"""AWS's query protocol: a form comes in, and XML goes out.

`A.member.2.B=x` is member B of the second element of the list A. `A=` is an empty list.
"""

from __future__ import annotations

import re
from datetime import UTC, datetime
from typing import Any, Final
from urllib.parse import parse_qsl

import orjson

from stator_core.errors import SerializationException
from stator_core.services import ServiceError
from stator_core.times import time_text
from stator_node.api.http.response import Answer
from stator_node.api.http.services.definitions import Service, Shapes
from stator_node.api.http.services.dialect import fault
from stator_node.api.sigv4_claim import Headers

FORM_TYPE: Final = b"application/x-www-form-urlencoded"
XML_TYPE: Final = b"text/xml"
FIELDS_MAX: Final = 20_000
STEPS_MAX: Final = 16  # of a field's name
_ESCAPES: Final = str.maketrans({"&": "&amp;", "<": "&lt;", ">": "&gt;", "\r": "&#13;"})
_NOT_IN_XML: Final = re.compile("[\x00-\x08\x0b\x0c\x0e-\x1f\ufffe\uffff]")
_BOOLEANS: Final = {"true": True, "false": False}


class FormDialect:
    def __init__(self, service: Service) -> None:
        self.service = service
        self._version = f"&Version={service.version}&".encode()

    def is_spoken(self, path: bytes, headers: Headers, body: bytes) -> bool:
        is_form = headers.get(b"content-type", b"").lower().startswith(FORM_TYPE)
        return path == b"/" and is_form and self._version in b"&%b&" % body

    def read(self, path: bytes, headers: Headers, body: bytes) -> tuple[str, Any]:
        try:
            fields = dict(
                parse_qsl(body.decode(), True, errors="strict", max_num_fields=FIELDS_MAX)
            )
        except ValueError as error:
            raise SerializationException(f"The form cannot be read: {error}") from None
        fields.pop("Version", None)
        return fields.pop("Action", ""), _typed("", _tree(fields), self.service.shapes)

    def result(self, operation: str, answer: bytes, request_id: bytes) -> Answer:
        members = _element(f"{operation}Result", "", orjson.loads(answer), self.service.shapes)
        metadata = f"<ResponseMetadata>{_request_id(request_id)}</ResponseMetadata>"
        return self._document(200, f"{operation}Response", members + metadata)

    def failure(self, error: ServiceError, request_id: bytes) -> Answer:
        members = {"Type": fault(error), "Code": error.code, "Message": error.message or error.code}
        content = _element("Error", "", members, Shapes()) + _request_id(request_id)
        return self._document(error.status, "ErrorResponse", content)

    def _document(self, status: int, root: str, content: str) -> Answer:
        document = f'<{root} xmlns="{self.service.namespace}">{content}</{root}>\n'
        return Answer(status, document.encode(), XML_TYPE)


def _tree(fields: dict[str, str]) -> dict[str, Any]:
    """Return the fields' texts, nested by the steps of their names."""
    root: dict[str, Any] = {}
    for name, value in fields.items():
        *steps, last = name.split(".", STEPS_MAX)
        if len(steps) == STEPS_MAX:
            raise SerializationException(f"A field's name has more than {STEPS_MAX} parts")
        place: Any = root
        for step in steps:
            place = place.setdefault(step, {})
            if not isinstance(place, dict):
                break
        if not isinstance(place, dict) or last in place:
            raise SerializationException(f"{name[:200]} is both a value and a structure")
        place[last] = value
    return root


def _typed(name: str, value: Any, shapes: Shapes) -> Any:
    if isinstance(value, str):
        return [] if name in shapes.lists and not value else _scalar(name, value, shapes)
    if "member" not in value:
        return {member: _typed(member, each, shapes) for member, each in value.items()}
    elements = value["member"]
    numbers = [str(number + 1) for number in range(len(elements))]
    if not isinstance(elements, dict) or elements.keys() != set(numbers):
        raise SerializationException(f"The members of {name[:200]} must be numbered from 1 on")
    return [_typed("", elements[number], shapes) for number in numbers]


def _scalar(name: str, text: str, shapes: Shapes) -> Any:
    try:
        if name in shapes.times:
            moment = datetime.fromisoformat(text)
            return (moment if moment.tzinfo else moment.replace(tzinfo=UTC)).timestamp()
        if name in shapes.integers:
            return int(text)
        if name in shapes.doubles:
            return float(text)
        return _BOOLEANS[text.lower()] if name in shapes.booleans else text
    except ValueError, KeyError, OverflowError:
        raise SerializationException(f"'{text[:200]}' is no value for {name}") from None


def _element(tag: str, name: str, value: Any, shapes: Shapes) -> str:
    """Write a value as an XML element. `name` is its member, or that of the list it is in."""
    if isinstance(value, list):
        content = "".join(_element("member", name, each, shapes) for each in value)
    elif isinstance(value, dict) and name in shapes.maps:
        entries = ({"key": key, "value": each} for key, each in value.items())
        content = "".join(_element("entry", "", entry, shapes) for entry in entries)
    elif isinstance(value, dict):
        content = "".join(_element(key, key, each, shapes) for key, each in value.items())
    elif isinstance(value, str):
        content = _NOT_IN_XML.sub("\ufffd", value.translate(_ESCAPES))
    elif name in shapes.times:
        content = time_text(value, "auto")
    else:
        content = str(value).lower()
    return f"<{tag}>{content}</{tag}>"


def _request_id(request_id: bytes) -> str:
    return f"<RequestId>{request_id.decode()}</RequestId>"
