"""What templates ask for, whatever their kind, and what they are read with."""

from __future__ import annotations

import copy
import posixpath
from collections import Counter
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass, field
from itertools import count
from typing import Any, Final

from stator_core.errors import DynamoDBError
from stator_core.features.operator_api.specs import desired_table
from stator_core.features.templates.values import Value
from stator_core.located import FileRefused, Place
from stator_core.model.tables.table import Table

Json = dict[str, Any]

PROTECTION: Final = "DeletionProtectionEnabled"  # ends only where a file says false
STEPS_MAX: Final = 500_000
NESTING_MAX: Final = 40
TEXT_CHARACTERS_MAX: Final = 1 << 16
CHARACTERS_MAX: Final = 16 << 20


@dataclass(frozen=True, slots=True)
class WantedTable:
    """`body` is what `desired_table.parse` takes. Raises FileRefused for one that AWS refuses."""

    place: Place
    body: Json
    unsaid: tuple[str, ...] = ()  # members that stay as they are where `body` lacks them
    regions: tuple[str, ...] = ()  # of all replicas of a global table
    is_strong: bool = False
    witness: str | None = None
    items: tuple[Json, ...] = ()  # that it begins with
    manifest: Json | None = None  # the Table object that it was read from

    def __post_init__(self) -> None:
        with refusing(self.place, f"table {self.body.get('TableName', 'without a name')}"):
            self.desired()

    @property
    def name(self) -> str:
        return str(self.body["TableName"])

    def desired(self) -> desired_table.DesiredTable:
        return desired_table.parse(copy.deepcopy(self.body))

    def as_created(self) -> Table:
        """The table that it would become, for checks that no Region or account matters to."""
        return self.desired().create.table(count(1), "", 0.0, "us-east-1", "0" * 12)


@dataclass(frozen=True, slots=True)
class WantedMapping:
    """An event source mapping. `members` are those of its request, but for stream and function."""

    place: Place
    function: str
    table: str
    members: Json


@dataclass(frozen=True, slots=True)
class WantedFunction:
    """A Python function. Its code is in `folder`, or else it is `inline`."""

    place: Place
    name: str
    handler: str
    folder: str
    inline: str | None
    timeout_seconds: int
    environment: dict[str, str] = field(repr=False)


@dataclass(slots=True)
class Template:
    """What all the files ask for. `notes` are for the user: what is left out, and why."""

    tables: list[WantedTable] = field(default_factory=list)
    functions: list[WantedFunction] = field(default_factory=list)
    mappings: list[WantedMapping] = field(default_factory=list)
    notes: list[str] = field(default_factory=list)
    endpoints: dict[str, str] = field(default_factory=dict)  # of GlobalTable objects, by Region


@dataclass(frozen=True, slots=True)
class Given:
    """What the command line and the machine say. `read` gives the documents of a path."""

    read: Callable[[str], list[Any]]
    region: str
    account: str
    parameters: Mapping[str, str] = field(default_factory=dict)
    environment: Mapping[str, str] = field(default_factory=dict, repr=False)
    runs_functions: bool = False
    bound: frozenset[str] = frozenset()  # the functions of --function


class Reading:
    """One reading of all the files: what it has found so far, and how much work it has been."""

    def __init__(self, given: Given) -> None:
        self.given = given
        self.template = Template()
        self.passed_over: Counter[str] = Counter()  # resources, by their types
        self.exports: list[tuple[Value, Value]] = []  # names and values of stacks' outputs
        self.asked: set[str] = set()  # the parameters that were looked for
        self._files: dict[str, Any] = {}
        self._steps = self._nesting = self._characters = 0

    def parameter(self, name: str) -> str | None:
        self.asked.add(name)
        return self.given.parameters.get(name)

    def note(self, place: Place, text: str) -> None:
        self.template.notes.append(f"{place}: {text}")

    def included(self, path: str, place: Place) -> Any:
        """The document of a file that is named at this place. Raises FileRefused."""
        if path not in self._files:
            try:
                self._files[path] = next(iter(self.given.read(path)), None)
            except FileRefused as refused:
                raise type(refused)(place, str(refused)) from None
        return self._files[path]

    @contextmanager
    def step(self, place: Place) -> Iterator[None]:
        """Around each resolution: references may form a circle, or double at each level."""
        self._steps += 1
        if self._steps > STEPS_MAX:
            raise FileRefused(place, f"resolving takes more than {STEPS_MAX} steps")
        if self._nesting == NESTING_MAX:
            raise FileRefused(place, f"refers to itself, or through more than {NESTING_MAX} others")
        self._nesting += 1
        try:
            yield
        finally:
            self._nesting -= 1

    def joined(self, parts: list[str], place: Place, separator: str = "") -> str:
        """Every text that resolving makes is made here, within the limits. Raises FileRefused."""
        size = sum(map(len, parts)) + len(separator) * len(parts)
        self._characters += size
        if size > TEXT_CHARACTERS_MAX or self._characters > CHARACTERS_MAX:
            limits = f"{TEXT_CHARACTERS_MAX} characters, or {CHARACTERS_MAX} in all"
            raise FileRefused(place, f"resolving makes a text of more than {limits}")
        return separator.join(parts)


class FileMissing(FileRefused):
    """There is no such file. A variable of Serverless may have a fallback for that."""


def beside(file: str, path: str) -> str:
    """A path that a file names, also as Windows writes it."""
    return posixpath.normpath(posixpath.join(posixpath.dirname(file), path.replace("\\", "/")))


@contextmanager
def refusing(place: Place, subject: str) -> Iterator[None]:
    """DynamoDB's refusal becomes the file's."""
    try:
        yield
    except DynamoDBError as error:
        raise FileRefused(place, f"{subject}: {error.message or error.name()}") from None
