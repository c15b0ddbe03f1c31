"""Finds the stacks of a CDK cloud assembly, which is the directory `cdk.out` or one of its stages.

`cdk synth` never deletes the template of a stack that was renamed or removed, so only
`manifest.json` says which templates are current. It also has each stack's name and tags, and leads
to the local copies of code and nested templates.

Like `cdk deploy --all`, it leaves out stages, which usually are copies of one application. If an
application has nothing but stages, all of them are read.
"""

from __future__ import annotations

import json
import os
from collections.abc import Collection
from pathlib import Path
from typing import Final, NamedTuple

from stator_core.features.templates.kinds import CDK_ENDING
from stator_core.features.templates.template import Deployment, FileMissing, beside
from stator_core.features.templates.values import Value
from stator_core.located import FileRefused, Place
from stator_node.features.templates.texts import read_text

MANIFEST: Final = "manifest.json"
MANIFEST_BYTES_MAX: Final = 64 << 20  # It may hold a stack trace for each construct.


class _Assembly(NamedTuple):
    stacks: dict[str, Deployment]  # by the paths of their templates
    stages: list[Path]


class Assemblies:
    """Reads each manifest once. `named` are the paths that the user has given."""

    def __init__(self, named: Collection[Path], notes: list[str], warnings: list[str]) -> None:
        self._named = {os.path.realpath(each) for each in named}
        self._notes, self._warnings = notes, warnings
        self._assemblies: dict[Path, _Assembly] = {}

    def has_content(self, directory: Path) -> bool:
        stacks, stages = self._assembly(directory)
        return any(map(os.path.exists, [*stacks, *map(str, stages)]))

    def templates(self, directory: Path) -> list[str]:
        """Return the templates that `cdk deploy --all` would deploy.

        That command leaves out stages, which are copies of an application for other environments.
        They are taken only if the assembly has nothing else, and the user has named none of them.
        """
        stacks, stages = self._assembly(directory)
        for file in (each for each in _templates_in(directory) if each not in stacks):
            self._notes.append(f"{file} is passed over, because {MANIFEST} does not name it")
        for path in (*stacks, *map(str, stages)):
            if not os.path.exists(path):
                self._warnings.append(f"{path} is missing, but {MANIFEST} names it; run cdk synth")
        stages = list(filter(os.path.exists, stages))
        others = [each for each in stages if os.path.realpath(each) not in self._named]
        if not stacks and others == stages:
            self._named.update(map(os.path.realpath, stages))  # so that a cycle ends
            return [file for stage in stages for file in self.templates(stage)]
        for stage in others:
            self._notes.append(f"{stage} is a stage, and is passed over; name it to get its tables")
        return list(filter(os.path.exists, stacks))

    def deployment(self, file: str) -> Deployment | None:
        """Return what the CDK would deploy a template with, or None if it is not the CDK's."""
        path = Path(file)
        if not file.endswith(CDK_ENDING) and path.parent not in self._assemblies:
            return None
        return self._assembly(path.parent).stacks.get(str(path)) or _named_by_file(file)

    def _assembly(self, directory: Path) -> _Assembly:
        if directory not in self._assemblies:
            try:
                assembly = self._of_manifest(directory)
            except FileRefused as refused:
                if not isinstance(refused, FileMissing):
                    self._warnings.append(f"{refused}; stale templates may be used: run cdk synth")
                stacks = {file: _named_by_file(file) for file in _templates_in(directory)}
                assembly = _Assembly(stacks, sorted(directory.glob("assembly-*")))
            self._assemblies[directory] = assembly
        return self._assemblies[directory]

    def _of_manifest(self, directory: Path) -> _Assembly:
        artifacts, assembly = _json(directory / MANIFEST)["artifacts"], _Assembly({}, [])
        if not artifacts.is_given:
            raise artifacts.refused("artifacts is missing")
        assets: dict[str, str] = {}  # All stacks share it, because its keys are hashes.
        for name, artifact in artifacts.members().items():
            properties = artifact["properties"]
            match artifact["type"].data:
                case "aws:cloudformation:stack":
                    file = str(directory / properties["templateFile"].text())
                    assembly.stacks[file] = Deployment(
                        name=properties["stackName"].otherwise(name).text(),
                        region=artifact["environment"].otherwise("").text().rpartition("/")[2],
                        tags={key: it.text() for key, it in properties["tags"].members().items()},
                        assets=assets,
                    )
                case "cdk:cloud-assembly":
                    assembly.stages.append(directory / properties["directoryName"].text())
                case "cdk:asset-manifest":
                    assets |= self._assets(directory / properties["file"].text())
        return assembly

    def _assets(self, file: Path) -> dict[str, str]:
        try:
            files = _json(file)["files"].members()
            paths = {digest: each["source"]["path"] for digest, each in files.items()}
            return {key: beside(str(file), it.text()) for key, it in paths.items() if it.is_given}
        except FileRefused as refused:
            self._warnings.append(f"{refused}; nested stacks and code may be missed: run cdk synth")
            return {}


def _templates_in(directory: Path) -> list[str]:
    """Return a directory's templates, but for nested ones, which their parents include."""
    files = sorted(map(str, directory.glob(f"*{CDK_ENDING}")))
    return [each for each in files if not each.endswith(f".nested{CDK_ENDING}")]


def _named_by_file(file: str) -> Deployment:
    return Deployment(name=os.path.basename(file).removesuffix(CDK_ENDING))


def _json(file: Path) -> Value:
    try:
        return Value(json.loads(read_text(str(file), MANIFEST_BYTES_MAX)), Place(str(file)))
    except (ValueError, RecursionError) as error:
        raise FileRefused(Place(str(file), getattr(error, "lineno", 0)), "is not JSON") from None
