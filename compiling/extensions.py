"""Turns the listed modules of an installed copy into extension modules, by mypyc and a C compiler.

All code goes into one library, so that calls between modules are direct. Each module gets a small
library of its own that loads its part. setuptools would compile the files of one library one after
the other, and all of them at each change, so this module calls the compiler itself.
"""

from __future__ import annotations

import contextlib
import hashlib
import io
import os
import shlex
import shutil
import subprocess
import sys
import sysconfig
import uuid
from collections.abc import Iterable, Sequence
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from importlib.metadata import version
from pathlib import Path
from typing import Any

LIBRARY = "stator_node._compiled"  # mypyc appends `__mypyc`.
SUFFIX: str = sysconfig.get_config_var("EXT_SUFFIX")
OPTIMIZATION = "1"  # Level 2 takes 1.7 times as long, and the code is mostly calls of Python.
GENERATED = Path("generated")
OBJECTS_KEPT = 1_000  # those of three builds, about 75 MB


def build(work: Path, modules: Sequence[str], settings: Path, objects: Path) -> list[str]:
    """Compile modules of the packages in `work`, and return the libraries that are written there.

    `settings` has mypy's. `objects` keeps object files for later builds.
    """
    objects.mkdir(parents=True, exist_ok=True)
    with contextlib.chdir(work), ThreadPoolExecutor(os.cpu_count()) as threads:
        made, tools = {}, toolchain()
        for each in _generate(modules, settings):
            command = [*_words("CC"), *_words("CFLAGS"), *_words("CCSHARED")]
            command += each.extra_compile_args
            inputs = _digest(tools, repr(command).encode(), *_contents(each.depends))
            included = *each.include_dirs, GENERATED / "stator_node", sysconfig.get_path("include")
            command += [f"-I{it}" for it in included]
            sources = sorted(each.sources, key=os.path.getsize, reverse=True)
            made[each.name] = threads.map(partial(_compile, command, inputs, objects), sources)
        parts = {name.replace(".", "/") + SUFFIX: list(each) for name, each in made.items()}
        list(threads.map(_link, parts, parts.values()))
        shutil.rmtree(GENERATED)
    for unused in sorted(objects.glob("*.o"), key=os.path.getmtime)[:-OBJECTS_KEPT]:
        unused.unlink(missing_ok=True)
    return sorted(parts)


def toolchain() -> bytes:
    """Return the versions of Python, mypyc and the C compiler."""
    return f"{sys.version}{SUFFIX}{version('mypy')}".encode() + _run([*_words("CC"), "--version"])


def _generate(modules: Sequence[str], settings: Path) -> list[Any]:
    """Write the C files. A warning ends the build, because it names what would behave otherwise."""
    from mypyc.build import mypycify  # Only a build that is not in the cache needs mypy.

    warnings = io.StringIO()
    try:
        with contextlib.redirect_stdout(warnings):
            extensions: list[Any] = mypycify(
                [f"--config-file={settings}", f"--cache-dir={os.devnull}", *modules],
                opt_level=OPTIMIZATION,
                debug_level="0",
                multi_file=True,
                target_dir=str(GENERATED),
                group_name=LIBRARY,
            )
    finally:
        sys.stderr.write(warnings.getvalue())
    if "warning:" in warnings.getvalue():
        raise SystemExit("the builds would differ: see docs/design/compiled.md")
    return extensions


def _compile(command: Sequence[str], inputs: bytes, objects: Path, source: str) -> Path:
    """`inputs` stands for all that decides the object file, besides the source."""
    made = objects / f"{_digest(inputs, *_contents([source])).hex()}.o"
    if not made.exists():
        unfinished = made.with_suffix(f".{uuid.uuid4().hex}")
        _run([*command, "-c", source, "-o", str(unfinished)])
        unfinished.rename(made)
    made.touch()
    return made


def _link(library: str, parts: Sequence[Path]) -> None:
    _run([*_words("LDSHARED"), *map(str, parts), "-o", library])


def _words(variable: str) -> list[str]:
    """Return a setting of Python's own build. The environment replaces programs, and adds flags."""
    own, given = sysconfig.get_config_var(variable) or "", os.environ.get(variable)
    return shlex.split(f"{own} {given or ''}" if variable == "CFLAGS" else given or own)


def _contents(files: Iterable[str]) -> list[bytes]:
    return [Path(each).read_bytes() for each in sorted(files)]


def _digest(*parts: bytes) -> bytes:
    return hashlib.sha256(b"".join(parts)).digest()


def _run(command: Sequence[str]) -> bytes:
    try:
        return subprocess.check_output(command)
    except FileNotFoundError:
        raise SystemExit(f"the compiled build needs the C compiler `{command[0]}`") from None
    except subprocess.CalledProcessError:
        raise SystemExit(f"this has failed: {shlex.join(command)}") from None
