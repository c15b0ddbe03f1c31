"""The client's types are current, let mypy find mistakes, and say what really travels."""

from __future__ import annotations

import asyncio
import os
import re
import runpy
import subprocess
import sys
from pathlib import Path

import pytest

from stator_node.api.grpc.contract import OPERATIONS
from stator_node.client import Client, types
from stator_node.client.generated import shapes
from support import blackbox
from support.api.through_client import check_type

ROOT = Path(__file__).resolve().parents[3]
PROGRAM = Path(__file__).with_name("users_program.py")


def test_the_types_and_methods_are_what_the_shapes_generate():
    sources = runpy.run_path(str(ROOT / "proto/client/write_client.py"))["sources"]()

    for path, source in sources.items():
        written = (ROOT / "node/stator_node/client" / path).read_text(encoding="utf-8")
        assert written == source, "run `make client` and commit what it writes"


def test_botocore_has_all_that_the_shapes_have():
    """It may have more, so that a newer one fails this only if DynamoDB has changed a member."""
    theirs = runpy.run_path(str(ROOT / "proto/client/write_shapes.py"))["read_shapes"]()

    assert shapes.TOKENS.items() <= theirs.tokens.items()
    for name, choices in shapes.ENUMS.items():
        assert set(choices) <= set(theirs.enums[name]), name
    for name, members in shapes.STRUCTURES.items():
        assert members.items() <= theirs.structures[name].items(), name


def test_the_shapes_have_all_that_unary_calls_have():
    for name, operation in OPERATIONS.items():
        members = {field.json_name for field in operation.request.DESCRIPTOR.fields}

        assert members <= shapes.STRUCTURES[f"{name}Request"].keys(), name


@pytest.mark.long
def test_mypy_refuses_the_wrong_calls_of_a_program_and_no_others(tmp_path):
    lines = enumerate(PROGRAM.read_text(encoding="utf-8").splitlines(), 1)
    marked = {(at, it[1]) for at, line in lines if (it := re.search(r"  # ([a-z-]+)$", line))}
    # As for an installed package, mypy says nothing about Stator's own modules.
    command = [sys.executable, "-m", "mypy", "--strict", "--follow-imports=silent", str(PROGRAM)]
    environment = os.environ | {"MYPYPATH": f"{ROOT / 'core'}:{ROOT / 'node'}"}

    said = subprocess.run(
        command, cwd=tmp_path, env=environment, capture_output=True, text=True, check=False
    ).stdout

    found = re.findall(r":(\d+): error: .*\[([a-z-]+)\]$", said, re.MULTILINE)
    assert len(marked) > 10
    assert {(int(at), code) for at, code in found} == marked, said


@pytest.mark.long
def test_a_server_accepts_the_right_calls_and_answers_as_the_types_say(tmp_path):
    called = set()

    class Checking(Client):
        async def call(self, name, members, timeout_seconds=None):
            answer = await super().call(name, members, timeout_seconds)
            check_type(answer, getattr(types, f"{name}Response"), name)
            called.add(name)
            return answer

    async def run(port):
        async with Checking(f"127.0.0.1:{port}", tls=False) as client:
            await runpy.run_path(str(PROGRAM))["right"](client)

    server = blackbox.Stator(tmp_path)
    server.start()
    try:
        asyncio.run(run(server.grpc_port))
    finally:
        server.stop()

    assert called >= set(OPERATIONS)
