"""Reads the files that `--template` and `stator apply` name, and those that these include."""

from __future__ import annotations

import os
from collections.abc import Collection
from pathlib import Path
from typing import Any, Final

from stator_core.features.templates import kinds
from stator_core.features.templates.template import FileMissing, Given, Template
from stator_core.located import FileRefused, Place
from stator_node.documents import documents
from stator_node.features.templates.settings import TemplateSettings

FILE_BYTES_MAX: Final = 4 << 20  # CloudFormation takes 1 MB; a model has its items besides.
_CODE_ENDINGS: Final = (".js", ".cjs", ".mjs", ".ts", ".py")


def template_of(
    settings: TemplateSettings, region: str, account: str, bound: Collection[str] = ()
) -> Template:
    """`bound` are the names of --function. Raises FileRefused."""
    parameters, runs = dict(settings.parameters), settings.runs_functions
    given = Given(_read, region, account, parameters, os.environ, runs, frozenset(bound))
    named = [file for path in settings.files for file in _files_of(path)]
    template = kinds.template_of(named, given)
    # Each stage of the CDK has the same logical ids, so their tables would have the same names.
    for stage in (each for path in settings.files for each in sorted(path.glob("assembly-*"))):
        if stage not in settings.files:
            template.notes.append(
                f"{stage} is a stage, and is passed over; name it to get its tables"
            )
    return template


def _files_of(path: Path) -> list[str]:
    """A folder is the CDK's, and stands for its stacks. Those include their nested ones."""
    if not os.path.isdir(path):
        if path.suffix in _CODE_ENDINGS:
            why = "is code, which is not run; give what `serverless print` or `cdk synth` writes"
            raise FileRefused(Place(str(path)), why)
        return [str(path)]
    stacks = sorted(map(str, path.glob(f"*{kinds.CDK_ENDING}")))
    if not stacks:
        why = f"this folder has no *{kinds.CDK_ENDING}, as cdk.out does; name a file in it"
        raise FileRefused(Place(str(path)), why)
    return [each for each in stacks if not each.endswith(f".nested{kinds.CDK_ENDING}")]


def _read(file: str) -> list[Any]:
    try:
        with open(file, "rb") as opened:
            data = opened.read(FILE_BYTES_MAX + 1)
    except FileNotFoundError:
        raise FileMissing(Place(file), "there is no such file") from None
    except (OSError, ValueError) as error:
        why = getattr(error, "strerror", error)
        raise FileRefused(Place(file), f"cannot be read: {why}") from None
    if len(data) > FILE_BYTES_MAX:
        raise FileRefused(Place(file), f"is larger than {FILE_BYTES_MAX >> 20} MiB")
    return documents(data, file, is_template=True)
