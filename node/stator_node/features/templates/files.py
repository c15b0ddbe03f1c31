"""Reads the files that `--template` and `stator apply` name, and those that these include."""

from __future__ import annotations

import os
from collections.abc import Collection
from functools import cache
from pathlib import Path
from typing import Any, Final

from stator_core.features.templates import kinds
from stator_core.features.templates.template import Deployment, Given, Template
from stator_core.located import FileRefused, Place
from stator_node.documents import documents
from stator_node.features.templates import samconfig
from stator_node.features.templates.assemblies import MANIFEST, Assemblies
from stator_node.features.templates.settings import TemplateSettings
from stator_node.features.templates.texts import read_bytes, read_text

_CODE_ENDINGS: Final = (".js", ".cjs", ".mjs", ".ts", ".py")


def template_of(
    settings: TemplateSettings, region: str, account: str, bound: Collection[str] = ()
) -> Template:
    """Read the settings' files. `bound` are the names of --function. Raises FileRefused."""
    notes: list[str] = []
    warnings: list[str] = []
    paths = [each.parent if _is_manifest(each) else each for each in settings.files]
    assemblies = Assemblies(paths, notes, warnings)
    # A template that is named twice, alone and by its directory, is still one stack.
    files = {os.path.abspath(it): it for path in paths for it in _files_of(path, assemblies)}
    content = cache(read_bytes)  # The files may be read again, and one of them may be a pipe.

    def read(file: str) -> list[Any]:
        return documents(content(file), file, is_template=True, warnings=warnings)

    def deployment_of(file: str) -> Deployment:
        return assemblies.deployment(file) or samconfig.deployment_of(file, files.values())

    given = Given(
        read,
        region,
        account,
        dict(settings.parameters),
        os.environ,
        settings.runs_functions,
        frozenset(bound),
        read_text,
        deployment_of,
        os.getcwd(),
    )
    template = kinds.template_of(files.values(), given)
    template.notes += notes
    template.warnings[:0] = dict.fromkeys(warnings)
    return template


def _is_manifest(path: Path) -> bool:
    """Return whether it is a CDK manifest, beside which the CDK writes a file named `cdk.out`."""
    return path.name == MANIFEST and os.path.isfile(path.parent / "cdk.out")


def _files_of(path: Path, assemblies: Assemblies) -> list[str]:
    """Return the templates that a path names.

    A directory must be the CDK's, and stands for its stacks, which include their nested ones.
    """
    if not os.path.isdir(path):
        if path.suffix in _CODE_ENDINGS:
            why = "is code, which is not run; give what `serverless print` or `cdk synth` writes"
            raise FileRefused(Place(str(path)), why)
        return [str(path)]
    if not any(path.glob(f"*{kinds.CDK_ENDING}")) and not assemblies.has_content(path):
        why = f"this directory has no *{kinds.CDK_ENDING}, as cdk.out does; name a file in it"
        raise FileRefused(Place(str(path)), why)
    return assemblies.templates(path)
