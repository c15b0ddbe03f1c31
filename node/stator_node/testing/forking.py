"""The parent of tests' servers. It imports the server once, so a start is only a fork.

In: lines of JSON from `servers.py`, by turns a server's words, and `{}` to end that server. Out:
for each, the exit code if it has ended by itself, and the log. Invariants: this process has one
thread and never serves, so no server inherits anything of another. When its input ends, so does the
server, and its directory is removed.
"""

from __future__ import annotations

import contextlib
import importlib
import json
import os
import select
import signal
import sys
import tempfile
import threading
import time
import traceback
from pathlib import Path
from typing import Any, Final, NoReturn

from stator_node import __main__ as command
from stator_node.processes import process
from stator_node.testing.servers import READY

LOOK_SECONDS: Final = 0.002
LOG_CHARACTERS_MAX: Final = 20_000


class ImportNotes:
    """A finder that finds nothing. It notes which of Stator's modules a server imports late."""

    def __init__(self, file: Path) -> None:
        self._file = file

    def find_spec(self, name: str, *_: object) -> None:
        if name.startswith(("stator_core.", "stator_node.")):
            with self._file.open("a") as notes:
                print(name, file=notes)

    def names(self) -> list[str]:
        return self._file.read_text().split() if self._file.exists() else []


class Child:
    """A `stator local` in this directory, and in a process group with all that it starts."""

    def __init__(self, folder: Path, words: list[str], environment: dict[str, str]) -> None:
        self._log = folder / "log"
        self._code: int | None = None
        self.imports = ImportNotes(folder / "imports")
        log = os.open(self._log, os.O_WRONLY | os.O_CREAT | os.O_APPEND, 0o600)
        parent, self._pipe = os.pipe()
        self._id = os.fork()
        if self._id == 0:
            os.close(self._pipe)
            sys.meta_path.insert(0, self.imports)
            _serve([*words, f"--folder={folder / 'data'}"], environment, log, parent)
        with contextlib.suppress(OSError):  # Whichever of the two comes first.
            os.setpgid(self._id, self._id)
        os.close(log)
        os.close(parent)

    def state(self) -> dict[str, Any]:
        if self._code is None and (ended := os.waitpid(self._id, os.WNOHANG))[0]:
            self._code = os.waitstatus_to_exitcode(ended[1])
        log = self._log.read_text(errors="replace")
        return {"code": self._code, "log": log[-LOG_CHARACTERS_MAX:]}

    def close(self) -> None:
        with contextlib.suppress(ProcessLookupError, PermissionError):
            os.killpg(self._id, signal.SIGKILL)  # It has nothing to save.
        if self._code is None:
            os.waitpid(self._id, 0)
        os.close(self._pipe)


def _serve(words: list[str], environment: dict[str, str], log: int, parent: int) -> NoReturn:
    """Run a server in the child, which must never return into its parent's code."""
    code = 1
    try:
        os.setpgid(0, 0)
        signal.signal(signal.SIGTERM, signal.SIG_DFL)
        for source, target in ((os.open(os.devnull, os.O_RDONLY), 0), (log, 1), (log, 2)):
            os.dup2(source, target)
        threading.Thread(target=_end_with, args=(parent,), daemon=True).start()
        os.environ.clear()
        os.environ.update(environment)
        sys.argv = ["stator", "local", *words]
        command.main()
    except SystemExit as end:
        code = end.code if isinstance(end.code, int) else 1
    except BaseException:  # noqa: BLE001
        traceback.print_exc()
    finally:
        with contextlib.suppress(OSError):
            sys.stdout.flush()
        os._exit(code)


def _end_with(parent: int) -> None:
    os.read(parent, 1)
    os.killpg(0, signal.SIGKILL)


def _when_started(child: Child, seconds: float) -> dict[str, Any]:
    """Return a child's state once it is ready, has ended or is late, or nobody waits any more."""
    deadline = time.monotonic() + seconds
    while True:
        is_given_up = select.select([sys.stdin], [], [], LOOK_SECONDS)[0]
        state = child.state()
        has_started = state["code"] is not None or READY.search(state["log"])
        if has_started or is_given_up or time.monotonic() > deadline:
            return state


def _answer(state: dict[str, Any]) -> None:
    with open(1, "w", closefd=False) as output:
        print(json.dumps(state), file=output)


def _run(words: list[str], environment: dict[str, str], seconds: float) -> None:
    with tempfile.TemporaryDirectory(prefix="stator-", ignore_cleanup_errors=True) as folder:
        with contextlib.closing(Child(Path(folder), words, environment)) as child:
            state = _when_started(child, seconds)
            # Only those of a start: what a request imports, such as NumPy, may start threads.
            imported = child.imports.names()
            _answer(state)
            if not sys.stdin.readline():
                return
            state = child.state()
        _import(imported)  # So the next server has them.
    _answer(state)


def _import(names: list[str]) -> None:
    for name in names:
        with contextlib.suppress(ImportError):  # The server that needs it says so itself.
            importlib.import_module(name)
    process.settle()


def main() -> None:
    signal.signal(signal.SIGTERM, lambda *_: sys.exit())
    _import(["stator_node.cli.commands", "stator_node.processes.local"])
    with contextlib.suppress(BrokenPipeError):
        while line := sys.stdin.readline():
            _run(**json.loads(line))


if __name__ == "__main__":
    main()
