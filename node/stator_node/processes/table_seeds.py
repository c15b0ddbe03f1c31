"""`stator local --seed`: fills the tables that this start creates.

Every file is read and checked against its table's definition before anything is made. A table that
was there already is left as it is, because people have changed it since.

A start may be killed between creating a table and writing its last item. So a mark is synced to
FOLDER/unfinished-seeds/ before the table is created, and removed after its last item is
durable, also with `--no-sync`. A later start that finds the mark writes the seed again, and without
a seed it refuses to serve. A mark is an empty file, named by its version and the digest of the
table's name, since an encrypted directory shows no names.
"""

from __future__ import annotations

import hashlib
import logging
import shlex
from collections.abc import Callable, Iterable, Mapping, Sequence
from pathlib import Path
from typing import Any, Final

from stator_core.model.values.item import Item
from stator_node.engine.object_store.atomic_files import sync_path
from stator_node.engine.storage.folder import UNFINISHED_SEEDS
from stator_node.item_files import export_folders
from stator_node.item_files.item_file import ENCODING, FAULTS_MAX, Checked, ItemFile
from stator_node.item_files.rows import Unreadable
from stator_node.item_files.schemas import Schema
from stator_node.printing import printable
from stator_node.roles.role import CannotStart
from stator_node.roles.settings import SeedFile
from stator_node.roles.steps import OwnClient, Step

logger = logging.getLogger(__name__)

FILE_BYTES_MAX: Final = 128 << 20  # also unpacked; a file is held in memory
MARK_VERSION: Final = 1

Items = Callable[[], Iterable[Item]]


class _Unsound(CannotStart):
    def __init__(self, table: str, objections: list[str]) -> None:
        lines = [f"the seed of {table} cannot be used, so nothing is created.", *objections]
        super().__init__("\n".join(map(printable, lines)))
        self.objections = objections


class Seeds:
    """The items for each table, and the step that puts them there."""

    def __init__(self, folder: Path) -> None:
        self._marks = folder / UNFINISHED_SEEDS
        self._items: dict[str, list[Items]] = {}

    def add(self, table: str, items: Items) -> None:
        """Add items for a table. An item replaces one with its key that was added before."""
        self._items.setdefault(table, []).append(items)

    def read(self, seeds: Sequence[SeedFile], tables: Mapping[str, Mapping[str, Any]]) -> None:
        """Read the seed files. `tables` are CreateTable requests by name. Raises CannotStart."""
        for seed in seeds:
            if seed.table not in tables:
                known = f"The templates have {', '.join(sorted(tables))}" if tables else ""
                raise CannotStart(
                    f"--seed {seed.table}={seed.path}: a seed fills a table that --template "
                    f"creates, and none has this name. {known or 'Add --template FILE'}"
                )
            for file in _files_of(seed, Schema.of(dict(tables[seed.table]))):
                self.add(seed.table, file.items)

    def read_optional(
        self, seed: SeedFile, tables: Mapping[str, Mapping[str, Any]], place: str
    ) -> None:
        """Read a seed that a template names at `place`. One that cannot be used is a warning."""
        if seed.table not in tables:
            reasons = [f"No template has this table. They have: {', '.join(sorted(tables))}."]
        elif seed.path.suffix in (".js", ".cjs", ".mjs", ".ts"):
            reasons = ["It is code, which is not run. Save its items as JSON."]
        else:
            try:
                self.read([seed], tables)
                return
            except CannotStart as error:
                reasons = error.objections if isinstance(error, _Unsound) else [str(error)]
        lines = [f"{place}: {seed.path} is not written to {seed.table}.", *reasons]
        logger.warning("%s", "\n".join(map(printable, lines)))

    def around(self, create: Step | None) -> Step:
        """Return a step that runs `create`, which leaves tables ACTIVE, and fills the new ones."""

        async def step(client: OwnClient) -> None:
            try:
                wanted = self._mark(await _table_names(client))
                if create is not None:
                    await create(client)
                for table in wanted:
                    await self._fill(client, table)
                self._items.clear()  # The files would stay in memory for as long as the server.
                if self._marks.exists():
                    self._marks.rmdir()
            except OSError as error:
                raise CannotStart(f"cannot write {self._marks}: {error}") from error

        return step

    def _mark(self, existing: set[str]) -> list[str]:
        """Leave marks for exactly the tables that are to be filled, and return their names."""
        found = set(self._marks.glob("*"))
        interrupted = {table for table in existing if self._mark_of(table) in found}
        for table in sorted(interrupted - self._items.keys()):
            raise CannotStart(
                f"{table} has only a part of its seed, because a start was interrupted. Start with "
                f"its --template and --seed again, or delete {self._mark_of(table)} to keep the "
                "table as it is"
            )
        wanted = []
        for table in self._items:
            if table in interrupted:
                logger.info("the seed of %s was interrupted, so it is written again", table)
            elif table in existing:
                logger.info("%s was there already, so its seed is not written", table)
                continue
            wanted.append(table)
        marks = set(map(self._mark_of, wanted))
        if marks != found:
            self._marks.mkdir(exist_ok=True)
            for mark in marks - found:
                mark.touch()
            for mark in found - marks:  # Its table was never created.
                mark.unlink()
            sync_path(self._marks)
            sync_path(self._marks.parent)
        return wanted

    def _mark_of(self, table: str) -> Path:
        return self._marks / f"{MARK_VERSION}-{hashlib.sha256(table.encode()).hexdigest()[:32]}"

    async def _fill(self, client: OwnClient, table: str) -> None:
        count = 0
        for items in self._items[table]:
            count += await client.put_items(table, items())
        client.sync()
        self._mark_of(table).unlink()
        sync_path(self._marks)  # Or a power cut would have the seed replace later writes.
        logger.info("%s is filled with %s item%s", table, f"{count:,}", "s" * (count != 1))


async def _table_names(client: OwnClient) -> set[str]:
    names: set[str] = set()
    request: dict[str, Any] = {}
    while True:
        answer = await client.call("ListTables", request)
        names.update(answer["TableNames"])
        if "LastEvaluatedTableName" not in answer:
            return names
        request = {"ExclusiveStartTableName": answer["LastEvaluatedTableName"]}


def _files_of(seed: SeedFile, schema: Schema) -> list[ItemFile]:
    """Return a seed's files, each checked and sound. Raises CannotStart."""
    try:
        is_export = export_folders.is_export(seed.path)
        paths = export_folders.data_files(seed.path) if is_export else [seed.path]
        return [_checked_file(seed, path, schema) for path in paths]
    except Unreadable as error:
        raise CannotStart(f"{seed.path}: {error}.") from None
    except OSError as error:
        named = error.filename or seed.path
        raise CannotStart(
            f"cannot read {named}, a seed of {seed.table}: {error.strerror}"
        ) from None


def _checked_file(seed: SeedFile, path: Path, schema: Schema) -> ItemFile:
    with path.open("rb") as opened:
        content = opened.read(FILE_BYTES_MAX + 1)
    if len(content) > FILE_BYTES_MAX:
        raise Unreadable(
            f"A seed's file has at most {FILE_BYTES_MAX >> 20} MiB. Divide it, or use ImportTable"
        )
    if not content.strip(b" \t\r\n\xef\xbb\xbf\xfe\xff"):  # as a command that failed leaves it
        raise Unreadable("The file is empty. For a seed without items, write [] into it")
    answers = {"table": seed.table} | dict(seed.options)
    numbers = [
        column.strip()
        for name, columns in seed.options
        if name == "numbers"
        for column in columns.split(",")
    ]
    file = ItemFile(content, schema, FILE_BYTES_MAX, answers, numbers, is_seed=True)
    checked = file.check()
    if not checked.is_sound:
        raise _Unsound(seed.table, _objections(path, checked))
    asked = {"numbers", ENCODING, *(question.name for question, _ in checked.questions)}
    for name in (name for name, _ in seed.options if name not in asked):
        logger.warning("%s: --seed-option %s has no effect on this file", path, name)
    for note in checked.notes:
        logger.info("%s: %s", path, printable(note))
    for warning in checked.warnings:
        logger.warning("%s: %s", path, printable(warning))
    return file


def _objections(path: Path, checked: Checked) -> list[str]:
    lines = [f"{path}: {fault}" for fault in checked.faults]
    if len(lines) == FAULTS_MAX:
        lines.append(f"{path}: The rest of the file was not checked.")
    for question in (question for question, answer in checked.questions if answer is None):
        lines.append(f"{path}: Line {question.line}: {question.cause} Add after its --seed:")
        lines += [
            f"  --seed-option {shlex.quote(f'{question.name}={answer}')}    {label}"
            for answer, label in question.options.items()
        ]
    return lines
