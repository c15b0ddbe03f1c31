"""A request for the AWS CLI, boto3 and the SDK for JavaScript. Users' text stays text in all."""

from __future__ import annotations

import base64
import re
import shlex
from typing import Any, Final, NamedTuple

from stator_core.json_types import Json
from stator_node.item_files.json_text import written

_VALUE_MAPS: Final = ("ExpressionAttributeValues", "ExclusiveStartKey")
# The CLI would put a file or a page in the place of such an argument.
_FETCHED: Final = re.compile(r"(?:fileb?|https?)://")


class Code(NamedTuple):
    cli: str
    boto3: str
    javascript: str


def code_of(operation: str, request: Json, endpoint: str, region: str) -> Code:
    writers = _cli, _python, _javascript
    return Code(*(write(operation, request, endpoint, region) for write in writers))


def _cli(operation: str, request: Json, endpoint: str, region: str) -> str:
    """Write a request as a command of the AWS CLI. Binaries are base64, as version 2 wants."""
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
    return "\n".join(
        (
            "import boto3\n",
            f"client = boto3.client('dynamodb', endpoint_url={endpoint!r}, region_name={region!r})",
            f"answer = client.{_words(operation, '_')}(",
            *(f"    {name}={value!r}," for name, value in _members(request).items()),
            ")",
            f"print(answer[{_found(operation)!r}])",
        )
    )


def _javascript(operation: str, request: Json, endpoint: str, region: str) -> str:
    """Write a request as a Node module for version 3 of the SDK, with numbers kept as text."""
    return "\n".join(
        (
            f'import {{ DynamoDBClient, {operation}Command }} from "@aws-sdk/client-dynamodb";\n',
            "const client = new DynamoDBClient({",
            f"  endpoint: {written(endpoint)},",
            f"  region: {written(region)},",
            "});",
            f"const command = new {operation}Command({{",
            *(f"  {name}: {_literal(value)}," for name, value in _members(request).items()),
            "});",
            "const answer = await client.send(command);",
            f"console.dir(answer.{_found(operation)}, {{ depth: null, maxArrayLength: null }});",
        )
    )


def _literal(value: Any) -> str:
    if isinstance(value, bytes):
        return f'Buffer.from("{base64.b64encode(value).decode()}", "base64")'
    if isinstance(value, list):
        return f"[{', '.join(map(_literal, value))}]"
    if isinstance(value, dict):
        members = (f"{_property(name)}: {_literal(each)}" for name, each in value.items())
        return f"{{ {', '.join(members)} }}"
    return written(value)


def _property(name: str) -> str:
    if name == "__proto__":  # Without brackets it would set the object's prototype.
        return f"[{written(name)}]"
    return name if name.isascii() and name.isidentifier() else written(name)


def _found(operation: str) -> str:
    return "SearchResults" if operation == "SearchVectors" else "Items"


def _members(request: Json) -> Json:
    """Return a request's members with binaries as bytes, as the SDKs take them."""
    members = dict(request)
    for name in members.keys() & _VALUE_MAPS:
        members[name] = _with_bytes({"M": members[name]})["M"]
    if "Parameters" in members:
        members["Parameters"] = _with_bytes({"L": members["Parameters"]})["L"]
    return members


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
