"""The source of another commit, for the benchmarks that run it on today's Python and libraries."""

from __future__ import annotations

import subprocess
import sys
import tempfile
from pathlib import Path

from harness.servers import CACHE, ROOT

RELEASE = "0c4d3587"
PACKAGES = ("core", "node")
COMPILED = ROOT / ".compiled"  # as `make compiled` leaves it


def tree_of(commit: str | None) -> Path:
    """The packages of a commit, unpacked once into the cache; for None, this working tree."""
    if commit is None:
        return ROOT
    named = git("rev-parse", "--verify", "--end-of-options", f"{commit}^{{commit}}")
    tree = CACHE / f"commit-{(whole := named.decode().strip())}"
    if not tree.exists():
        CACHE.mkdir(parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory(dir=CACHE) as scratch:
            (own := Path(scratch, "tree")).mkdir()
            packed = git("archive", whole, *PACKAGES)
            subprocess.run(["tar", "-x"], cwd=own, input=packed, check=True)
            subprocess.run([sys.executable, "-m", "compileall", "-q", "."], cwd=own, check=True)
            own.rename(tree)
    return tree


def import_path(tree: Path) -> list[Path]:
    return [tree] if tree == COMPILED else [tree / each for each in PACKAGES]


def git(*words: str) -> bytes:
    done = subprocess.run(["git", *words], cwd=ROOT, capture_output=True, check=False)
    if done.returncode:
        raise SystemExit(f"git {' '.join(words)}: {done.stderr.decode().strip()}")
    return done.stdout
