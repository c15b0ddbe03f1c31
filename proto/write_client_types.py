"""Writes the types of the Python client's requests and answers from data.proto, for `make proto`.

Each message becomes a TypedDict that says what `api/grpc/convert.py` accepts or returns. It accepts
more than it returns: any mapping or iterable, and None for an absent member. So a message that
travels both ways gets two types. The one for requests ends in `Input`. Its members are read-only,
which lets a type checker take the type of an answer in its place.
"""

from __future__ import annotations

import re
import subprocess
import sys
import tempfile
import textwrap
from pathlib import Path

from google.protobuf import descriptor_pb2
from google.protobuf.descriptor import Descriptor, EnumDescriptor, FieldDescriptor

from stator_node.api.grpc.contract import SERVICE, TRANSPARENT
from stator_node.api.grpc.convert import enum_names, is_map

HEAD = '''\
"""The types of the client's requests and answers, which are plain dicts when a program runs.

`PutItemRequest` has the keywords of `put_item`, and `PutItemResponse` is its answer. A name that
ends in `Input` is the wider type that a request accepts, and the type without that ending fits it.

`make proto` writes this file from proto/stator/v1/data.proto. Do not edit it.
"""

import datetime
from collections.abc import Iterable, Mapping, Set
from typing import Literal, Required, TypeAlias

from typing_extensions import ReadOnly, TypedDict

Binary: TypeAlias = bytes | bytearray | memoryview
# Iterable[str] would admit a single str, which the client refuses.
Strings: TypeAlias = list[str] | tuple[str, ...] | Set[str]


class AttributeValue(TypedDict, total=False):
    """One value with its type, such as `{"S": "text"}` or `{"N": "1"}`. It has one member."""

    S: str
    N: str
    B: bytes
    SS: list[str]
    NS: list[str]
    BS: list[bytes]
    M: dict[str, "AttributeValue"]
    L: list["AttributeValue"]
    BOOL: bool
    NULL: Literal[True]


class AttributeValueInput(TypedDict, total=False):
    """One value with its type, such as `{"S": "text"}` or `{"N": "1"}`. Set one member."""

    S: ReadOnly[str]
    N: ReadOnly[str]
    B: ReadOnly[Binary]
    SS: ReadOnly[Strings]
    NS: ReadOnly[Strings]
    BS: ReadOnly[Iterable[Binary]]
    M: ReadOnly[Mapping[str, "AttributeValueInput"]]
    L: ReadOnly[Iterable["AttributeValueInput"]]
    BOOL: ReadOnly[bool]
    NULL: ReadOnly[Literal[True]]


Item: TypeAlias = dict[str, AttributeValue]
"""An item or a key: values by attribute name."""
ItemInput: TypeAlias = Mapping[str, AttributeValueInput]
"""An item or a key in a request."""
'''

# These have their types in HEAD, because values.py converts them by hand: in answers, in requests.
WRITTEN_BY_HAND = {
    "AttributeValue": ("AttributeValue", "AttributeValueInput"),
    "AttributeMap": ("Item", "ItemInput"),
    "Timestamp": ("datetime.datetime", "datetime.datetime"),
}
SCALARS = {
    FieldDescriptor.TYPE_STRING: "str",
    FieldDescriptor.TYPE_BOOL: "bool",
    FieldDescriptor.TYPE_INT32: "int",
    FieldDescriptor.TYPE_INT64: "int",
    FieldDescriptor.TYPE_DOUBLE: "float",
}
MARKS = re.compile(r"\b(?:Required|Always present)\.\s*")


class Writer:
    """Collects definitions, each after those that it uses."""

    def __init__(self, comments: dict[str, str]) -> None:
        self._comments = comments
        self.definitions: dict[str, str] = {}

    def message(self, message: Descriptor, *, sent: bool) -> str:
        """Define the type of a message in a request or in an answer, and return its name."""
        if message.name in WRITTEN_BY_HAND:
            return WRITTEN_BY_HAND[message.name][sent]
        if message.name in TRANSPARENT:
            return self._member(message.fields[0], sent=sent)
        is_input = sent and message.name in _ANSWERED
        name: str = message.name + "Input" * is_input
        lines = self._docstring(message.name)
        for member in message.fields:
            path = f"{message.name}.{member.name}"
            kind = self._member(member, sent=sent)
            if MARKS.search(self._comments.get(path, "")):
                kind = f"Required[{kind}]"
            elif sent:
                kind = f"{kind} | None"
            lines.append(f"{member.json_name}: {f'ReadOnly[{kind}]' if is_input else kind}")
            lines += self._docstring(path)
        body = textwrap.indent("\n".join(lines or ["pass"]), "    ")
        self.definitions[name] = f"class {name}(TypedDict, total=False):\n{body}\n"
        return name

    def _member(self, member: FieldDescriptor, *, sent: bool) -> str:
        if is_map(member):
            value = self._one(member.message_type.fields_by_name["value"], sent=sent)
            return f"{'Mapping' if sent else 'dict'}[str, {value}]"
        one = self._one(member, sent=sent)
        if not member.is_repeated:
            return one
        if not sent:
            return f"list[{one}]"
        return "Strings" if one == "str" else f"Iterable[{one}]"

    def _one(self, member: FieldDescriptor, *, sent: bool) -> str:
        if member.message_type is not None:
            return self.message(member.message_type, sent=sent)
        if member.enum_type is not None:
            return self._enum(member.enum_type)
        return SCALARS[member.type]

    def _enum(self, enum: EnumDescriptor) -> str:
        choices = "".join(f'    "{choice}",\n' for choice in enum_names(enum).values())
        name: str = enum.name
        self.definitions[name] = f"{name}: TypeAlias = Literal[\n{choices}]\n"
        return name

    def _docstring(self, path: str) -> list[str]:
        text = MARKS.sub("", self._comments.get(path, ""))
        text = re.sub(r"`([a-z_]+)`", lambda it: f"`{it[1].title().replace('_', '')}`", text)
        return textwrap.wrap(f'"""{text.strip()}"""', 96) if text else []


def _reachable(message: Descriptor) -> set[str]:
    if message.name in WRITTEN_BY_HAND:
        return set()
    inner = (_reachable(each.message_type) for each in message.fields if each.message_type)
    return {message.name}.union(*inner)


_ANSWERED = set().union(*(_reachable(method.output_type) for method in SERVICE.methods))


def read_comments() -> dict[str, str]:
    """Return the comments of `Message` and `Message.member`, which the generated code lacks."""
    with tempfile.TemporaryDirectory() as folder:
        described = Path(folder) / "data.binpb"
        command = [sys.executable, "-m", "grpc_tools.protoc", "--include_source_info"]
        command += [f"--proto_path={Path(__file__).parent}", f"--descriptor_set_out={described}"]
        subprocess.run([*command, "stator/v1/data.proto"], check=True, timeout=60)
        file = descriptor_pb2.FileDescriptorSet.FromString(described.read_bytes()).file[0]
    comments = {}
    for location in file.source_code_info.location:
        text = " ".join(location.leading_comments.split())
        match list(location.path):  # In a descriptor, 4 is `message_type` and 2 is `field`.
            case [4, message]:
                comments[file.message_type[message].name] = text
            case [4, message, 2, member]:
                owner = file.message_type[message]
                comments[f"{owner.name}.{owner.field[member].name}"] = text
    return comments


def source() -> str:
    """Return the text of the module."""
    writer = Writer(read_comments())
    for method in SERVICE.methods:
        writer.message(method.input_type, sent=True)
        writer.message(method.output_type, sent=False)
    return "\n\n".join([HEAD, *writer.definitions.values()])


if __name__ == "__main__":
    Path(sys.argv[1]).write_text(source(), encoding="utf-8")
