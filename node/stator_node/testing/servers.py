"""One new server after the other, at the same two ports. `forking.py` runs them.

Nothing is ever emptied: a new process with a new directory has nothing of the one before it,
whatever features there are, and no server needs a way to be wiped.
"""

from __future__ import annotations

import argparse
import contextlib
import json
import os
import re
import shlex
import socket
import subprocess
import sys
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Final

from stator_node.testing import environments

READY: Final = re.compile(r"^Stator is ready: (\S+) \(gRPC (\S+)\)", re.MULTILINE)
READY_SECONDS: Final = 60.0
OWN_FLAGS: Final = ("--folder", "--in-memory", "--host", "--port", "--grpc-port")


class StatorFailed(Exception):
    """The text says why, with what the server wrote."""


@dataclass(frozen=True, slots=True)
class Stator:
    """A test's server. `environment` leads AWS's SDKs and CLI to it."""

    url: str
    grpc_address: str
    environment: dict[str, str]


class Servers:
    """Paths in flags begin at `root`."""

    def __init__(self, root: Path, ready_seconds: float = READY_SECONDS) -> None:
        self._root, self._ready_seconds = root, ready_seconds
        self._ports = _reserved_port(), _reserved_port()
        self._parent: subprocess.Popen[bytes] | None = None

    def start(self, flags: Sequence[str]) -> Stator:
        """Start a new server with these flags. Raises StatorFailed."""
        zones, region = _read(flags)
        port, grpc_port = (each.getsockname()[1] for each in self._ports)
        words = ["--no-sync"] if zones == "1" else []  # Three zones refuse it.
        words.append("--preload")  # `forking.py` keeps what a start imports for the next one.
        words += [*flags, "--host=127.0.0.1", f"--port={port}", f"--grpc-port={grpc_port}"]
        # The application's handlers (--function) run with the server's variables.
        environment = environments.for_server(os.environ) | environments.without_proxy(os.environ)
        environment |= environments.for_clients(f"http://127.0.0.1:{port}", region)
        state = self._ask(words=words, environment=environment, seconds=self._ready_seconds)
        if state["code"] is None and (ready := READY.search(state["log"])):
            return Stator(ready[1], ready[2], environments.for_clients(ready[1], region))
        self._ask()
        why = _end_of(state["code"]) or f"it was not ready after {self._ready_seconds:g} seconds"
        command = shlex.join(["stator", "local", *flags])
        log = re.sub(r"\Ausage: .*\n(?: .*\n)*", "", state["log"])
        raise StatorFailed(f"`{command}` did not start: {why}.\n{log}")

    def stop(self) -> str:
        """Stop the server, and return its log. Raises StatorFailed if it has ended by itself."""
        state = self._ask()
        log: str = state["log"]
        if why := _end_of(state["code"]):
            raise StatorFailed(f"Stator ended during the test: {why}.\n{log}")
        return log

    def close(self) -> None:
        self._end_parent()
        for each in self._ports:
            each.close()

    def _ask(self, **request: Any) -> Any:
        if self._parent is None:
            # In a session of its own: it outlives whatever kills pytest's, and then cleans up.
            self._parent = subprocess.Popen(
                [sys.executable, "-P", "-m", "stator_node.testing.forking"],
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                cwd=self._root,
                env=environments.for_server(os.environ),
                start_new_session=True,
            )
        assert self._parent.stdin is not None and self._parent.stdout is not None
        try:
            self._parent.stdin.write(f"{json.dumps(request)}\n".encode())
            self._parent.stdin.flush()
            return json.loads(self._parent.stdout.readline())
        except BrokenPipeError, ValueError:
            why = _end_of(self._end_parent())
            raise StatorFailed(f"The process that starts Stator has ended: {why}.") from None
        except BaseException:  # After a timeout or Ctrl-C, the next answer would be this one's.
            self._end_parent()
            raise

    def _end_parent(self) -> int | None:
        parent, self._parent = self._parent, None
        if parent is None:
            return None
        with contextlib.suppress(BrokenPipeError), parent:
            parent.terminate()  # Closing its input is not enough where a test has forked.
        return parent.wait()


def _read(flags: Sequence[str]) -> tuple[str, str]:
    """Return the zones and the Region in the flags. The server judges all else."""
    for flag in flags:
        if (name := flag.partition("=")[0]) in OWN_FLAGS:
            raise StatorFailed(f"The fixture chooses {name} itself: leave it out of the flags.")
    parser = argparse.ArgumentParser(add_help=False, allow_abbrev=False)
    parser.add_argument("--zones", nargs="?", default="1")
    parser.add_argument("--region", nargs="?")
    found, _ = parser.parse_known_args([each for each in flags if each != "--"])
    return found.zones, found.region or "us-east-1"


def _reserved_port() -> socket.socket:
    """Reserve a port without listening.

    A server may take it, but the kernel gives it to no other.
    """
    made = socket.socket()
    made.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    made.bind(("", 0))  # BSD shares a port only between different addresses.
    return made


def _end_of(code: int | None) -> str:
    if code is None:
        return ""
    return f"it was killed by signal {-code}" if code < 0 else f"its exit code was {code}"
