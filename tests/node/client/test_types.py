"""The client's types are current, let mypy find mistakes, and say what really travels."""

from __future__ import annotations

import asyncio
import os
import re
import runpy
import subprocess
import sys
from pathlib import Path
from typing import Literal, get_args, get_origin

import pytest
from typing_extensions import get_type_hints, is_typeddict

from stator_node.api.grpc.contract import ALWAYS_PRESENT, OPERATIONS
from stator_node.client import Client, types
from support import blackbox
from support.service_clients import model_of

ROOT = Path(__file__).resolve().parents[3]
PROGRAM = Path(__file__).with_name("users_program.py")


def test_the_types_are_what_the_contract_generates():
    source = runpy.run_path(str(ROOT / "proto/write_client_types.py"))["source"]

    written = (ROOT / "node/stator_node/client/types.py").read_text(encoding="utf-8")

    assert written == source(), "run `make proto` and commit what it writes"


def test_a_request_requires_what_dynamodb_requires():
    models = [model_of(name) for name in ("dynamodb", "dynamodbstreams")]
    for name in OPERATIONS:
        model = next(each for each in models if name in each.operation_names)
        required = model.operation_model(name).input_shape.required_members

        assert getattr(types, f"{name}Request").__required_keys__ == set(required), name


def test_what_the_client_always_fills_in_is_required_unless_a_count_drops_it():
    optional = {
        f"{message}.{member}"
        for message, members in ALWAYS_PRESENT.items()
        for member in members
        if member not in getattr(types, message).__required_keys__
    }

    assert optional == {"QueryResponse.Items", "ScanResponse.Items"}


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
            check(answer, getattr(types, f"{name}Response"), name)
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

    assert called == set(OPERATIONS)


def check(value, kind, path):
    if is_typeddict(kind):
        members = get_type_hints(kind)
        assert kind.__required_keys__ <= value.keys() <= members.keys(), path
        for name, each in value.items():
            check(each, members[name], f"{path}.{name}")
    elif get_origin(kind) is Literal:
        assert value in get_args(kind), path
    else:
        assert type(value) is (get_origin(kind) or kind), path
        if get_origin(kind) is not None:
            for each in value.values() if isinstance(value, dict) else value:
                check(each, get_args(kind)[-1], f"{path}[]")
