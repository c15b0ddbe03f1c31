"""Writes the Python client's types and methods from its table of shapes, for `make client`.

Each structure becomes a TypedDict that says what the client accepts or returns. It accepts more
than it returns: any mapping or iterable, and None for an absent member. So a structure that travels
both ways gets two types. The one for requests ends in `Input`. Its members are read-only, which
lets a type checker take the type of an answer in its place.
"""

from __future__ import annotations

import re
import sys
import textwrap
import tomllib
from pathlib import Path

from stator_node.client.generated.shapes import ENUMS, OPERATIONS, REQUIRED, STRUCTURES
from stator_node.client.pages import PAGED
from stator_node.client.waiters import WAITERS

WORDS = tomllib.loads(Path(__file__).with_name("words.toml").read_text(encoding="utf-8"))

TYPES_HEAD = '''\
"""The types of the client's requests and answers, which are plain dicts when a program runs.

`PutItemRequest` has the keywords of `put_item`, and `PutItemResponse` is its answer. A name that
ends in `Input` is the wider type that a request accepts, and the type without that ending fits it.

`make client` writes this file from generated/shapes.py and proto/client/words.toml. Do not edit it.
"""

import datetime
from collections.abc import Iterable, Mapping, Set
from typing import Literal, ReadOnly, Required, TypeAlias, TypedDict

from stator_core.errors import CancellationReason as CancellationReason
from stator_core.errors import ThrottlingReason as ThrottlingReason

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

METHODS_HEAD = '''\
"""A typed method for each operation, for each that has pages, and for each waiter.

`make client` writes this file from shapes.py and proto/client/words.toml. Do not edit it.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import AsyncIterator, Iterator, Mapping
from typing import Any, Unpack, cast

from stator_node.client import plans, types, waiters
from stator_node.client.pages import Pages
'''
CLASS = '''
class {name}(ABC):
    """The methods that `{client}` has by way of `call`."""

    @abstractmethod
    {define} call(
        self, name: str, members: Mapping[str, Any], timeout_seconds: float | None = None
    ) -> dict[str, Any]: ...
'''
METHOD = """
    {define} {name}(
        self, *, timeout_seconds: {timeout}{members}
    ) -> {answer}:
{docstring}
        {body}
"""
PAGES = "Yield every page of `{method}`. The timeout applies to each page."
WAITS = "Raises TimeoutError when the time is up, and WaitFailed if it can no longer happen."

# Kinds that have their types in TYPES_HEAD or in Python: in answers, and in requests.
KNOWN = {
    "AttributeValue": ("AttributeValue", "AttributeValueInput"),
    "dict[AttributeValue]": ("Item", "ItemInput"),
    "list[string]": ("list[str]", "Strings"),
    "timestamp": ("datetime.datetime", "datetime.datetime"),
    "string": ("str", "str"),
    "boolean": ("bool", "bool"),
    "integer": ("int", "int"),
    "long": ("int", "int"),
    "double": ("float", "float"),
}


def _reachable(kind: str) -> set[str]:
    name = kind.rpartition("[")[2].rstrip("]")
    return {name}.union(*map(_reachable, STRUCTURES.get(name, {}).values()))


ANSWERED = set().union(*(_reachable(f"{operation}Response") for operation in OPERATIONS))


class Types:
    """Collects definitions, each after those that it uses."""

    def __init__(self) -> None:
        self.definitions: dict[str, str] = {}

    def define(self, kind: str, *, sent: bool) -> str:
        """Define the type of a kind in a request or in an answer, and return its name."""
        if kind in KNOWN:
            return KNOWN[kind][sent]
        if kind in ENUMS:
            choices = "".join(f'    "{choice}",\n' for choice in ENUMS[kind])
            self.definitions[kind] = f"{kind}: TypeAlias = Literal[\n{choices}]\n"
            return kind
        if kind in STRUCTURES:
            return self._structure(kind, sent=sent)
        container, _, inner = kind.removesuffix("]").partition("[")
        held = self.define(inner, sent=sent)
        if container == "list":
            return f"Iterable[{held}]" if sent else f"list[{held}]"
        return f"Mapping[str, {held}]" if sent else f"dict[str, {held}]"

    def _structure(self, structure: str, *, sent: bool) -> str:
        if structure in WORDS["named_for_requests"]:
            name = structure if sent else f"{structure}Output"
        else:
            name = f"{structure}Input" if sent and structure in ANSWERED else structure
        required = REQUIRED.get(structure, []) + WORDS["always_present"].get(structure, [])
        lines = _comment(structure)
        for member, kind in STRUCTURES[structure].items():
            held = self.define(kind, sent=sent)
            if member in required:
                held = f"Required[{held}]"
            elif sent:
                held = f"{held} | None"
            if name.endswith("Input"):
                held = f"ReadOnly[{held}]"
            lines += [f"{member}: {held}", *_comment(f"{structure}.{member}")]
        body = textwrap.indent("\n".join(lines or ["pass"]), "    ")
        self.definitions[name] = f"class {name}(TypedDict, total=False):\n{body}\n"
        return name


def _comment(path: str) -> list[str]:
    return [_docstring(WORDS["types"][path])] if path in WORDS["types"] else []


def _docstring(text: str) -> str:
    return f'"""{text}\n"""' if "\n" in text else f'"""{text}"""'


def types_source() -> str:
    types = Types()
    for operation in OPERATIONS:
        types.define(f"{operation}Request", sent=True)
        types.define(f"{operation}Response", sent=False)
    return "\n\n".join([TYPES_HEAD, *types.definitions.values()])


class Methods:
    """Writes the class of the asynchronous client's methods, or of the blocking one's."""

    def __init__(self, *, is_async: bool) -> None:
        self._is_async = is_async
        self._define = "async def" if is_async else "def"
        self._await = "await " if is_async else ""

    def source(self) -> str:
        name = "AsyncOperations" if self._is_async else "BlockingOperations"
        client = "Client" if self._is_async else "BlockingClient"
        parts = [CLASS.format(name=name, client=client, define=self._define)]
        parts += map(self._operation, OPERATIONS)
        parts += map(self._pages, PAGED)
        parts += map(self._waiter, WAITERS)
        return "".join(parts)

    def _operation(self, operation: str) -> str:
        answer = f"types.{operation}Response"
        members = "members" if STRUCTURES[f"{operation}Request"] else "{}"
        call = f'{self._await}self.call("{operation}", {members}, timeout_seconds)'
        words = WORDS["operations"][operation]
        body = f"return cast({answer}, {call})"
        return _method(self._define, _snake(operation), operation, answer, words, body)

    def _pages(self, operation: str) -> str:
        iterator = "AsyncIterator" if self._is_async else "Iterator"
        follow = "follow" if self._is_async else "follow_blocking"
        answer = f"{iterator}[types.{operation}Response]"
        words = PAGES.format(method=_snake(operation))
        body = f'return plans.{follow}(self.call, Pages("{operation}", members, timeout_seconds))'
        return _method("def", f"{_snake(operation)}_pages", operation, answer, words, body)

    def _waiter(self, name: str) -> str:
        operation, _ = WAITERS[name]
        answer = "None" if name == "table_not_exists" else f"types.{operation}Response"
        run = "await plans.run" if self._is_async else "plans.run_blocking"
        wait = f'{run}(self.call, waiters.wait("{name}", members, timeout_seconds))'
        body = wait if answer == "None" else f"return cast({answer}, {wait})"
        words = f"{WORDS['waiters'][name]}\n\n{WAITS}"
        timeout = "float = waiters.WAIT_SECONDS"
        return _method(self._define, f"wait_until_{name}", operation, answer, words, body, timeout)


def _method(
    define: str,
    name: str,
    operation: str,
    answer: str,
    words: str,
    body: str,
    timeout: str = "float | None = None",
) -> str:
    request = f"{operation}Request"
    return METHOD.format(
        define=define,
        name=name,
        timeout=timeout,
        members=f", **members: Unpack[types.{request}]" if STRUCTURES[request] else "",
        answer=answer,
        docstring=textwrap.indent(_docstring(words), 8 * " "),
        body=body,
    )


def _snake(operation: str) -> str:
    return re.sub("(?<!^)(?=[A-Z])", "_", operation).lower()


def sources() -> dict[str, str]:
    """Return the text of each file, by its path in the client's folder."""
    classes = Methods(is_async=True).source(), Methods(is_async=False).source()
    methods = "\n".join([METHODS_HEAD, *classes])
    return {"types.py": types_source(), "generated/operations.py": methods}


if __name__ == "__main__":
    for path, text in sources().items():
        Path(sys.argv[1], path).write_text(text, encoding="utf-8")
