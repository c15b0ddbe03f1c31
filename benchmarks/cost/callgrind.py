"""Runs a Python module under Callgrind with `meter.c`, and reads the files that it writes."""

from __future__ import annotations

import json
import os
import shutil
import subprocess
import sys
import sysconfig
from collections import Counter
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

ROLES = ("gateway", "storage", "control")
LABEL = "desc: Trigger: Client Request: "
OPTIONS = (
    "--tool=callgrind",
    "--instr-atstart=no",
    "--collect-atstart=no",
    "--compress-strings=no",
    "--compress-pos=no",
)
# The cost of these goes to their callers: Python's runtime without its bytecode loop, mypyc's
# runtime, functions without a name, and the C library's memory.
PART_OF_CALLER = (
    *(f"_Py{letter}*" for letter in "ABCDFGILMNOSTUW_"),
    *("Py*", "CPy_*", "CPyDict*", "CPyDunder*", "CPyPy_*", "0x*", "*alloc", "*free", "__mem*"),
    *(f"CPy{letter}*" for letter in "ABFILOST"),
)
# Callgrind counts `rep movsb` once for each byte, so copying would seem thirty times as expensive.
WITHOUT_REPEATS = ":".join(
    f"glibc.cpu.x86_rep_{it}_threshold={1 << 30}" for it in ("movsb", "stosb")
)


@dataclass(frozen=True)
class Dump:
    """The instructions of one period: all of each role, and each C function's own."""

    label: dict[str, Any]
    by_role: Counter[str]
    by_function: Counter[str]


def run(module: str, arguments: Sequence[str], path: Sequence[Path], into: Path) -> list[Dump]:
    """Run `python -m module` with these directories on its path. The files stay in `into`."""
    if shutil.which("valgrind") is None:
        raise SystemExit("this needs Valgrind and a C compiler: apt-get install valgrind gcc")
    shutil.rmtree(into, ignore_errors=True)
    into.mkdir(parents=True)
    source, headers = Path(__file__).with_name("meter.c"), sysconfig.get_path("include")
    # Unoptimized, because a compiler would merge the roles' functions, whose code is the same.
    compiler = [os.environ.get("CC", "cc"), "-O0", "-shared", "-fPIC", f"-I{headers}"]
    subprocess.run([*compiler, source, "-o", into / "cost_meter.so"], check=True)
    valgrind = ["valgrind", *OPTIONS, *(f"--fn-skip={each}" for each in PART_OF_CALLER)]
    valgrind += [f"--callgrind-out-file={into}/callgrind.out", f"--log-file={into}/valgrind.log"]
    added = {"PYTHONPATH": os.pathsep.join(map(str, [into, *path])), "PYTHONHASHSEED": "0"}
    added["GLIBC_TUNABLES"] = WITHOUT_REPEATS
    command = [*valgrind, sys.executable, "-m", module, *arguments]
    if subprocess.run(command, env=os.environ | added, check=False).returncode:
        raise SystemExit(f"{module} has failed")
    files = sorted(into.glob("callgrind.out.*"), key=lambda each: int(each.suffix[1:]))
    return [parse(each.read_text(errors="replace").splitlines()) for each in files]


def parse(lines: Iterable[str]) -> Dump:
    """Read one file. After `calls=` a line has the callee's whole cost, else the function's own."""
    label: dict[str, Any] = {}
    by_role, by_function = Counter[str](), Counter[str]()
    function = callee = ""
    is_call = False
    for line in lines:
        if line[:1].isdigit():
            _, *costs = line.split()
            if not is_call:
                by_function[function] += sum(map(int, costs))
            elif (role := callee.removeprefix("meter_")) in ROLES:
                by_role[role] += sum(map(int, costs))
            is_call = False
        elif line.startswith("fn="):
            function = line[3:].partition("'")[0]  # A recursive call has its depth there.
        elif line.startswith("cfn="):
            callee = line[4:]
        elif line.startswith("calls="):
            is_call = True
        elif line.startswith(LABEL):
            label = json.loads(line.removeprefix(LABEL))
    return Dump(label, by_role, by_function)
