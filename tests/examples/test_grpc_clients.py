"""The clients in examples/go and examples/node, against a server that verifies signatures.

Each is built as examples/README.md says.
"""

from __future__ import annotations

import contextlib
import json
import os
import shlex
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from support.access.web_identity import ISSUER, Issuer, trusting_token
from support.api.nginx import running_nginx
from support.blackbox import ACCESS_KEY, ROOT, SECRET, boto3_client
from support.machine.certificates import Authority
from testbed.cache import kept
from testbed.programs import make_with_go

# The first build may have to fetch and compile gRPC; it has a limit of its own.
pytestmark = [pytest.mark.long, pytest.mark.timeout(120, func_only=True)]

BUILD_SECONDS = 600
KEY = {"AccessKeyId": ACCESS_KEY, "SecretAccessKey": SECRET}
PRINTED = """\
Hello from {0}
The condition failed on "Hello from {0}"
The transaction was cancelled
  None ""
  ConditionalCheckFailed "Hello from {0}"
"""


class Program:
    def __init__(self, language, *command):
        self.language, self.command = language, command
        self.success = (0, PRINTED.format(language), "")

    def run(self, port, *options, **environment):
        """Returns its exit code, its output and its errors."""
        return run([*self.command, f"--address=localhost:{port}", *options], **environment)


def run(command, **environment):
    key = {"AWS_ACCESS_KEY_ID": ACCESS_KEY, "AWS_SECRET_ACCESS_KEY": SECRET}
    others = {"PATH": os.environ["PATH"]}
    done = subprocess.run(
        command, env=key | others | environment, capture_output=True, text=True, check=False
    )
    return done.returncode, done.stdout, done.stderr


def built(name, build) -> Path:
    """The directory of an example, in a copy that has nothing else but the contract."""
    example = Path("examples", name)
    sources = sorted(file for file in (ROOT / example).iterdir() if file.is_file())
    sources += sorted(ROOT.glob("proto/**/*.proto"))

    def fill(folder):
        for source in sources:
            copy = folder / source.relative_to(ROOT)
            copy.parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(source, copy)
        build(folder / example)

    return kept(f"{name}-client", "".join(source.read_text() for source in sources), fill) / example


def build_with_go(folder):
    make_with_go(folder, f"PROTOC={shlex.join([sys.executable, '-m', 'grpc_tools.protoc'])}")


def build_with_npm(folder):
    for words in (["ci", "--no-audit", "--no-fund", "--ignore-scripts"], ["run", "build"]):
        subprocess.run(["npm", *words], cwd=folder, check=True, timeout=BUILD_SECONDS)
    subprocess.run(["npm", "prune", "--omit=dev", "--no-audit"], cwd=folder, check=True)


@pytest.fixture(scope="module")
def go_client():
    return Program("Go", built("go", build_with_go) / "bin/client")


@pytest.fixture(scope="module")
def node_example():
    return built("node", build_with_npm)


@pytest.fixture(scope="module")
def node_client(node_example):
    return Program("Node", "node", node_example / "build/main.js")


@pytest.fixture(params=["go_client", "node_client"])
def program(request):
    return request.getfixturevalue(request.param)


@pytest.fixture
def start_with_key(start_stator, tmp_path):
    def start(key, *options):
        (tmp_path / "keys").write_text(json.dumps(key))
        return start_stator("--access-keys", str(tmp_path / "keys"), *options)

    return start


def test_it_writes_an_item_and_tells_two_refusals_apart(program, start_with_key):
    server = start_with_key(KEY)

    # Go orders a map anew each time: a client that signs other bytes than it sends may pass once.
    runs = 20 if program.language == "Go" else 2
    assert {program.run(server.grpc_port) for _ in range(runs)} == {program.success}

    with contextlib.closing(boto3_client(server.url)) as client:
        (item,) = client.scan(TableName="Greetings")["Items"]
    assert item["Greeting"] == {"S": f"Hello from {program.language}"}


def test_a_wrong_secret_is_refused(program, start_with_key):
    server = start_with_key(KEY)

    code, printed, errors = program.run(server.grpc_port, AWS_SECRET_ACCESS_KEY="wrong")

    assert (code, printed) == (1, "")
    assert errors.startswith("ERROR_TYPE_INVALID_SIGNATURE: ")
    with contextlib.closing(boto3_client(server.url)) as client:
        assert client.list_tables()["TableNames"] == []


def test_it_signs_with_a_temporary_key_over_tls_through_nginx(program, start_with_key, tmp_path):
    server = start_with_key(KEY | {"SessionToken": "token"})

    with running_nginx(tmp_path, server.grpc_port) as nginx:
        trust = f"--ca={nginx.authority.certificate}"
        assert program.run(nginx.port, trust, AWS_SESSION_TOKEN="token") == program.success


def test_a_token_stands_in_for_the_key_under_its_roles_policies(program, start_stator, tmp_path):
    authority, issuer = Authority(tmp_path, "authority"), Issuer()
    certificate, key = authority.sign("server", dns="localhost")
    roles = {
        name: {"trust": trusting_token(), "policies": [f"AmazonDynamoDB{name}Access"]}
        for name in ("Full", "ReadOnly")
    }
    access, token = tmp_path / "access.json", tmp_path / "token"
    access.write_text(json.dumps({"providers": {ISSUER: issuer.provider()}, "roles": roles}))
    tls = (f"--https-certificate={certificate}", f"--https-key={key}")
    server = start_stator(f"--access={access}", *tls)

    def run_as(role, **claims):
        token.write_text(issuer.token(**claims))
        options = f"--ca={authority.certificate}", f"--token={token}", f"--role={role}"
        return program.run(server.grpc_port, *options)

    assert run_as("Full") == program.success
    assert "not authorized to perform: dynamodb:CreateTable" in run_as("ReadOnly")[2]
    refusal = run_as("Full", aud="other")[2]
    assert refusal == "ERROR_TYPE_UNRECOGNIZED_CLIENT: Incorrect token audience\n"


def test_go_signs_the_batches_of_a_stream(go_client, start_with_key):
    server = start_with_key(KEY)

    code, printed, errors = go_client.run(server.grpc_port, "--stream")

    assert (code, errors) == (0, "")
    answers = dict(line.split(": ", 1) for line in printed.splitlines())
    assert json.loads(answers["1"]) == {"TableNames": []}
    assert json.loads(answers["2"])["__type"].endswith("#ResourceNotFoundException")


def test_nodes_loader_signs_and_reads_errors_too(node_example, start_with_key):
    server = start_with_key(KEY)
    script = Path(__file__).with_name("loaded_stubs.js")

    done = run(["node", script, node_example, ROOT / "proto", f"127.0.0.1:{server.grpc_port}"])

    assert done == (0, "ERROR_TYPE_RESOURCE_NOT_FOUND\n", "")


def test_nodes_lock_names_no_registry():
    assert '"resolved"' not in (ROOT / "examples/node/package-lock.json").read_text()
