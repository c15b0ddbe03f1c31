"""Reads a file of items that a person has chosen, in whichever format it is.

    file = ItemFile(content, schema, bytes_max, answers)
    checked = file.check()
    if checked.is_sound:
        write(file.items())

Otherwise show `checked.questions` or `checked.faults` under the file's name, and begin again with
the answers. The file is read once to check it, and again each time its items are asked for.
"""

from __future__ import annotations

import codecs
import re
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial
from types import MappingProxyType
from typing import Final, NamedTuple, Protocol

from stator_core import text_files
from stator_core.model.values.item import Item
from stator_node.item_files.csv_items import CsvItems
from stator_node.item_files.ion_rows import IonRows
from stator_node.item_files.json_items import JsonItems
from stator_node.item_files.json_text import WrongText
from stator_node.item_files.questions import Dialogue, Entry, Question
from stator_node.item_files.rows import Unreadable, as_sentence, without_request
from stator_node.item_files.schemas import Schema, texts_of
from stator_node.item_files.unpacking import check_is_text, unpacked_whole
from stator_node.item_files.values import WrongValue, quoted

FAULTS_MAX: Final = 10
ENCODING: Final = "encoding"  # the answer that names one; no question asks for it
# Python's codecs that are no character sets. Some take a time that grows with the size's square.
_NO_CHARACTER_SETS: Final = re.compile("idna|punycode|undefined|utf-7|.*escape")
_ION: Final = re.compile(r"\s*+(?:\$ion_1_0\s|\{\s*+Item\s*+:)")
# Also below comments or a code fence, so that the fault is told as JSON's.
_JSON: Final = re.compile(r"(?>\s*(?:[/#`].*\s+){0,20})(?:\{|\[\s*+(?:[{\[\]]|\Z))")


class Checked(NamedTuple):
    """The result of checking a file. `questions` has each with its answer, if it has one.

    While a question is open there are no faults, since an answer may fix them. `notes` are
    sentences on how the file was read.
    """

    items: int
    faults: list[WrongText]
    questions: list[tuple[Question, str | None]]
    notes: list[str]
    warnings: Sequence[str] = ()

    @property
    def is_sound(self) -> bool:
        return not self.faults and all(answer is not None for _, answer in self.questions)


class _Reader(Protocol):
    @property
    def untyped(self) -> Collection[str]: ...

    def entries(self) -> Iterator[Entry | WrongText]:
        """Yield each item or fault. Raises WrongText for one after which nothing can be read."""


class ItemFile:
    def __init__(
        self,
        content: bytes,
        schema: Schema,
        bytes_max: int,
        answers: Mapping[str, str] = MappingProxyType({}),
        numbers: Collection[str] = (),
        *,
        is_seed: bool = False,
    ) -> None:
        """`bytes_max` bounds what the content unpacks to. `answers` are by the names of questions.
        `numbers` are the columns of CSV that hold numbers.

        A seed is read as other seeding tools read it: of items with one key the last wins, and
        `JsonItems` accepts more. It may be a table's copy, whose items are older than an index.
        """
        self._is_seed = is_seed
        self._replaced: set[int] = set()  # the positions of items whose keys come again
        self._content, self._bytes_max = content, bytes_max
        self._schema = replace(schema, checks_indexes=not is_seed)
        self._numbers, self._dialogue = numbers, Dialogue(answers)
        self._encoding = answers.get(ENCODING, "").strip() or "utf-8"
        self._sound: _Reader | None = None

    def check(self) -> Checked:
        """Read the whole file, or up to `FAULTS_MAX` faults."""
        schema, dialogue = self._schema, self._dialogue
        seen: dict[tuple[str, ...], int] = {}  # the last position of each key
        faults, reader = [], None
        try:
            for position, entry in enumerate((reader := self._reader()).entries()):
                if isinstance(entry, WrongText):
                    faults.append(entry)
                elif (key := tuple(texts_of(schema.keys, entry.item))) in seen:
                    twice = f"An earlier item has the key {schema.label_of(entry.item)} too."
                    if self._is_seed:
                        dialogue.warn(entry.line, f"{twice} The last one is used.")
                        self._replaced.add(seen[key])
                        seen[key] = position
                    else:
                        faults.append(WrongText(entry.line(), twice))
                else:
                    seen[key] = position
                if self._is_seed and isinstance(entry, Entry):
                    self._look_at_indexes(entry)
                if len(faults) == FAULTS_MAX:
                    break
        except WrongText as wrong:
            faults.append(wrong)
        questions = [(each, dialogue.answer_to(each)) for each in dialogue.questions.values()]
        faults = [] if dialogue.is_open else faults
        checked = Checked(len(seen), faults, questions, dialogue.notes, dialogue.warnings)
        self._sound = reader if checked.is_sound else None
        return checked

    def _look_at_indexes(self, entry: Entry) -> None:
        """Tell of an item that an index cannot take. Without types, that may well be a mistake."""
        try:
            self._schema.check_indexes(entry.item)
        except WrongValue as wrong:
            if entry.is_typed:
                self._dialogue.warn(entry.line, f"{wrong}. The item stays out of that index.")
            elif "indexes" not in self._dialogue.questions:
                options = {"skip": "Keep such items in the table, and out of that index"}
                self._dialogue.ask(Question("indexes", entry.line(), f"{wrong}.", options))

    def items(self) -> Iterator[Item]:
        """Return the items. Each is canonical, fits the table, and has a key of its own."""
        assert self._sound is not None, "Only a file that was checked and is sound has items."
        kept = (it for at, it in enumerate(self._sound.entries()) if at not in self._replaced)
        return (entry.item for entry in kept if isinstance(entry, Entry))

    @property
    def untyped(self) -> Collection[str]:
        """The attributes for which the file cannot tell an empty string from no value."""
        return self._sound.untyped if self._sound else ()

    def _text(self) -> str:
        """Raises WrongText."""
        try:
            content = unpacked_whole(self._content, self._bytes_max)
            check_is_text(content)
            if _NO_CHARACTER_SETS.fullmatch(codecs.lookup(self._encoding).name):
                raise LookupError
            return text_files.decoded(content, self._encoding)
        except Unreadable as error:
            raise WrongText(1, without_request(error)) from None
        except text_files.NotText as error:
            how = "by --seed-option encoding=NAME" if self._is_seed else "under Encoding"
            cause = f"{as_sentence(error.cause)}, or name its encoding {how}, such as cp1252."
            raise WrongText(error.line, cause) from None
        except LookupError, ValueError:
            cause = f"{quoted(self._encoding)} is no encoding. Name one such as cp1252 or cp932."
            raise WrongText(1, cause) from None

    def _reader(self) -> _Reader:
        text = self._text()
        if _ION.match(text):
            return _IonItems(text, self._schema)
        if _JSON.match(text):
            return JsonItems(text, self._schema, self._dialogue, is_seed=self._is_seed)
        return CsvItems(text, self._schema, self._numbers, self._dialogue)


class _IonItems:
    """The rows of an export in Ion. They have their types, so nothing is left to ask."""

    untyped: Final[frozenset[str]] = frozenset()

    def __init__(self, text: str, schema: Schema) -> None:
        self._text, self._schema = text + "\n", schema

    def entries(self) -> Iterator[Entry | WrongText]:
        rows = IonRows()
        try:
            for row in rows.feed(self._text, is_last=True):
                try:
                    if row.item is None:
                        raise WrongValue(row.fault)
                    self._schema.accept(row.item)
                    yield Entry(row.item, partial(int, row.line), is_typed=True)
                except WrongValue as wrong:
                    yield WrongText(row.line, f"{wrong}.")
        except Unreadable as error:
            raise WrongText(rows.line, f"{error}.") from None
