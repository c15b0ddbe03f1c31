"""A request as a command of the AWS CLI and as Python, to copy. Users' text stays text in both."""

from __future__ import annotations

import base64
import re
import shlex
from typing import Any, Final, NamedTuple

from stator_node.features.console.client.protocols import Json
from stator_node.item_files.json_text import written

_VALUE_MAPS: Final = ("ExpressionAttributeValues", "ExclusiveStartKey")
# The CLI would put a file or a page in the place of such an argument.
_FETCHED: Final = re.compile(r"(?:fileb?|https?)://")


class Code(NamedTuple):
    cli: str
    boto3: str


def code_of(operation: str, request: Json, endpoint: str, region: str) -> Code:
    return Code(
        _cli(operation, request, endpoint, region), _python(operation, request, endpoint, region)
    )


def _cli(operation: str, request: Json, endpoint: str, region: str) -> str:
    """Binaries are base64, as version 2 takes them."""
    texts = [each for each in request.values() if isinstance(each, str)]
    if any(_FETCHED.match(each) or not each.replace("\n", "").isprintable() for each in texts):
        request = {"CliInputJson": request}
    members = request | {"EndpointUrl": endpoint, "Region": region}
    options = (_option(_words(name, "-"), value) for name, value in members.items())
    return " \\\n  ".join((f"aws dynamodb {_words(operation, '-')}", *options))


def _option(name: str, value: Any) -> str:
    if isinstance(value, bool):
        return f"--{name}" if value else f"--no-{name}"
    text = value if isinstance(value, str) else written(value)
    return f"--{name}{'=' if text.startswith('-') else ' '}{shlex.quote(text)}"


def _python(operation: str, request: Json, endpoint: str, region: str) -> str:
    members, found = dict(request), "SearchResults" if operation == "SearchVectors" else "Items"
    for name in members.keys() & _VALUE_MAPS:
        members[name] = _with_bytes({"M": members[name]})["M"]
    if "Parameters" in members:
        members["Parameters"] = _with_bytes({"L": members["Parameters"]})["L"]
    return "\n".join(
        (
            "import boto3\n",
            f"client = boto3.client('dynamodb', endpoint_url={endpoint!r}, region_name={region!r})",
            f"answer = client.{_words(operation, '_')}(",
            *(f"    {name}={value!r}," for name, value in members.items()),
            ")",
            f"print(answer[{found!r}])",
        )
    )


def _with_bytes(value: Json) -> Json:
    ((kind, content),) = value.items()
    match kind:
        case "B":
            return {kind: base64.b64decode(content)}
        case "BS":
            return {kind: [base64.b64decode(each) for each in content]}
        case "L":
            return {kind: [_with_bytes(each) for each in content]}
        case "M":
            return {kind: {name: _with_bytes(each) for name, each in content.items()}}
    return value


def _words(name: str, joint: str) -> str:
    return re.sub(r"(?<=.)(?=[A-Z])", joint, name).lower()
