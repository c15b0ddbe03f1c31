"""The source of another commit, for the benchmarks that run it on today's Python and libraries."""

from __future__ import annotations

import subprocess
import sys
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from harness.servers import CACHE, ROOT

RELEASE = "36baed34"  # the latest
PACKAGES = ("core", "node")
COMPILED = ROOT / ".compiled"  # as `make compiled` leaves it


def tree_of(commit: str | None) -> Path:
    """The packages of a commit, unpacked once into the cache; for None, this working tree."""
    if commit is None:
        return ROOT
    tree = CACHE / f"commit-{_whole(commit)}"
    if not tree.exists():
        with _unpacked(commit, *PACKAGES) as own:
            subprocess.run([sys.executable, "-m", "compileall", "-q", "."], cwd=own, check=True)
            own.rename(tree)
    return tree


def simulation_of(commit: str) -> Path:
    """Return a tree with a commit's tests and benchmarks. A simulation knows its own source."""
    tree = CACHE / f"simulation-{_whole(commit)}"
    if not tree.exists():
        with _unpacked(commit, "tests", "benchmarks") as own:
            own.rename(tree)
    return tree


def compiled_of(commit: str) -> Path:
    """Return a commit's compiled build. Its own `compiling` package makes it once, in minutes."""
    build = CACHE / f"compiled-{_whole(commit)}-{sys.implementation.cache_tag}"
    if not build.exists():
        with _unpacked(commit, *PACKAGES, "compiling", "pyproject.toml") as own:
            subprocess.run([sys.executable, "-m", "compiling", "build"], cwd=own, check=True)
            (own / "build").rename(build)
    return build


def import_path(tree: Path) -> list[Path]:
    is_build = (tree / "stator_node").exists()
    return [tree] if is_build else [tree / each for each in PACKAGES]


def _whole(commit: str) -> str:
    return git("rev-parse", "--verify", "--end-of-options", f"{commit}^{{commit}}").decode().strip()


@contextmanager
def _unpacked(commit: str, *paths: str) -> Iterator[Path]:
    CACHE.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=CACHE) as scratch:
        (own := Path(scratch, "tree")).mkdir()
        packed = git("archive", _whole(commit), *paths)
        subprocess.run(["tar", "-x"], cwd=own, input=packed, check=True)
        yield own


def git(*words: str) -> bytes:
    done = subprocess.run(["git", *words], cwd=ROOT, capture_output=True, check=False)
    if done.returncode:
        raise SystemExit(f"git {' '.join(words)}: {done.stderr.decode().strip()}")
    return done.stdout
