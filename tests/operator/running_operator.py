"""Runs `stator-operator` as a process against a fake API."""

from __future__ import annotations

import asyncio
import contextlib
import json
import os
import sys
from collections.abc import AsyncIterator
from pathlib import Path

from fake_api import FakeApi

WORDS = (
    *("--namespace=music", "--own-namespace=ours", "--identity=one", "--image=stator:1"),
    "--resync-seconds=1",
)


@contextlib.asynccontextmanager
async def process(folder: Path, server: str | None, *more: str) -> AsyncIterator[Running]:
    """The process; it has ended when this is left."""
    environment = {
        name: value for name, value in os.environ.items() if name not in ("KUBECONFIG", "HOME")
    }
    if server is not None:
        kubeconfig = folder / "kubeconfig"
        kubeconfig.write_text(json.dumps(_kubeconfig(server)))
        environment["KUBECONFIG"] = str(kubeconfig)
    command = ("-m", "stator_operator", *WORDS, "--port=0", *more)
    child = await asyncio.create_subprocess_exec(
        sys.executable,
        *command,
        env={**environment, "HOME": str(folder)},
        stderr=asyncio.subprocess.PIPE,
    )
    running = Running(child)
    try:
        yield running
    finally:
        with contextlib.suppress(ProcessLookupError):
            child.kill()
        await running.ended()


def _kubeconfig(server: str) -> dict[str, object]:
    return {
        "current-context": "one",
        "contexts": [{"name": "one", "context": {"cluster": "one", "user": "one"}}],
        "clusters": [{"name": "one", "cluster": {"server": server}}],
        "users": [{"name": "one", "user": {"token": "secret"}}],
    }


class Running:
    """A process that runs, and what it has said."""

    def __init__(self, child: asyncio.subprocess.Process) -> None:
        self.child = child
        self.said = ""

    async def until_it_says(self, words: str) -> None:
        assert self.child.stderr is not None
        while words not in self.said:
            line = await self.child.stderr.readline()
            assert line, f"it ended without saying {words!r}:\n{self.said}"
            self.said += line.decode()

    async def ended(self) -> int:
        """Its exit code."""
        assert self.child.stderr is not None
        self.said += (await self.child.stderr.read()).decode()
        return await self.child.wait()


def address(server: FakeApi) -> str:
    return f"http://127.0.0.1:{server.port}"
