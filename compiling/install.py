"""Installs the compiled build of a source tree into a directory."""

from __future__ import annotations

import hashlib
import os
import runpy
import shutil
from pathlib import Path

from compiling import extensions, sources

CACHE = Path(os.environ.get("STATOR_CACHE", Path.home() / ".cache" / "stator"))
FINGERPRINT = "fingerprint"


def build(root: Path, into: Path) -> list[str]:
    """Copy the packages into an empty directory and compile them. Return the added files."""
    for name in sources.all_files(root):
        (into / name).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy2(sources.in_tree(root, name), into / name)
    modules = sources.compiled(root)
    objects = CACHE.absolute() / "compiled-objects"
    libraries = extensions.build(into, modules, root / "pyproject.toml", objects)
    # By its path, because the project is not installed while its wheel is built.
    of_build = runpy.run_path(str(into / "stator_node" / "build.py"))
    of_build["record"](str(into), sources.with_imported(root, modules))
    return [*libraries, of_build["RECORD"]]


def update(root: Path, directory: Path) -> None:
    """Make `directory` the compiled build of the tree as it is now."""
    mark, wanted = directory / FINGERPRINT, fingerprint(root)
    if mark.exists() and mark.read_text() == wanted:
        return
    if directory.exists():
        if not mark.exists():
            raise SystemExit(f"{directory} exists and is no compiled build: name another directory")
        shutil.rmtree(directory)
    print(f"Compiling into {directory}. This takes minutes, unless the cache has the code.")
    directory.mkdir(parents=True)
    mark.write_text("unfinished")
    build(root, directory)
    mark.write_text(wanted)


def fingerprint(root: Path) -> str:
    """Return a digest of everything that a build is made from."""
    files = [sources.in_tree(root, name) for name in sources.all_files(root)]
    files += [root / "pyproject.toml", root / sources.LISTING]
    files += sorted((root / sources.LISTING).parent.glob("*.py"))
    digest = hashlib.sha256(extensions.toolchain())
    for each in files:
        digest.update(bytes(each.relative_to(root)) + each.read_bytes())
    return digest.hexdigest()
