"""Adds the compiled modules to a wheel, which thereby becomes one for this platform and Python."""

from __future__ import annotations

import sys
import tempfile
from pathlib import Path
from typing import Any

from hatchling.builders.hooks.plugin.interface import BuildHookInterface


# Without type arguments: they are evaluated at run time, and a build may get any hatchling.
class CompilingHook(BuildHookInterface):  # type: ignore[type-arg]
    def initialize(self, version: str, build_data: dict[str, Any]) -> None:
        if version == "editable":
            raise SystemExit("an editable install cannot be compiled: use `make run COMPILED=1`")
        sys.path.insert(0, self.root)  # Hatchling loads this file by its path.
        from compiling import install

        self._work = tempfile.TemporaryDirectory()
        for name in install.build(Path(self.root), Path(self._work.name)):
            build_data["force_include"][str(Path(self._work.name, name))] = name
        build_data.update(pure_python=False, infer_tag=True)

    def finalize(self, version: str, build_data: dict[str, Any], artifact_path: str) -> None:
        self._work.cleanup()
