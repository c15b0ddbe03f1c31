"""Files of items, read as the console reads an upload."""

from __future__ import annotations

from stator_node.item_files.item_file import Checked, ItemFile
from stator_node.item_files.questions import Question
from stator_node.item_files.schemas import Key, Schema

SCHEMA = Schema("Things", {"": (Key("pk", "S", False),)})
BYTES_MAX = 8 << 20


def opened(content: str | bytes, schema=SCHEMA, numbers=(), **answers: str) -> ItemFile:
    content = content.encode() if isinstance(content, str) else content
    return ItemFile(content, schema, BYTES_MAX, answers, numbers)


def checked(content: str | bytes, *how, **options) -> Checked:
    return opened(content, *how, **options).check()


def items_in(content: str | bytes, *how, **options) -> list[dict]:
    file = opened(content, *how, **options)
    assert (found := file.check()).is_sound, found
    return list(file.items())


def fault_in(content: str | bytes, *how, **options) -> str:
    (fault,) = checked(content, *how, **options).faults
    return str(fault)


def question_in(content: str | bytes, *how, **options) -> Question:
    """The one open question, which must keep the file from being used."""
    found = checked(content, *how, **options)
    (question,) = [question for question, answer in found.questions if answer is None]
    assert not found.is_sound and not found.faults
    return question


def thing(key: str, **others: str | float) -> dict:
    """Text becomes a string, and the rest a number."""
    return {
        name: {"S": value} if isinstance(value, str) else {"N": str(value)}
        for name, value in {"pk": key, **others}.items()
    }
