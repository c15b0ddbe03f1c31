"""The client in examples/go, built by its Makefile, against a server that verifies signatures.

Its go.mod has the versions of the testbed's cert-manager, and it is built with the same flags, so
Go compiles gRPC once for both.
"""

from __future__ import annotations

import contextlib
import json
import shlex
import shutil
import subprocess
import sys

import pytest

from support.access.web_identity import ISSUER, Issuer, trusting_token
from support.blackbox import ACCESS_KEY, ROOT, SECRET, boto3_client
from support.machine.certificates import Authority
from testbed.cache import kept
from testbed.programs import make_with_go

# The first build may have to fetch and compile gRPC; it has a limit of its own.
pytestmark = [pytest.mark.long, pytest.mark.timeout(120, func_only=True)]

EXAMPLE = ROOT / "examples" / "go"
SOURCES = [
    *sorted(file for file in EXAMPLE.iterdir() if file.is_file()),
    *sorted(ROOT.glob("proto/**/*.proto")),
]
KEY = {"AccessKeyId": ACCESS_KEY, "SecretAccessKey": SECRET}
GREETED = (0, "Hello from Go\n", "")


def build(folder):
    for source in SOURCES:
        copy = folder / source.relative_to(ROOT)
        copy.parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(source, copy)
    protoc = shlex.join([sys.executable, "-m", "grpc_tools.protoc"])
    make_with_go(folder / "examples/go", f"PROTOC={protoc}")


@pytest.fixture(scope="module")
def go_client():
    """Runs it against a server; returns its exit code, its output and its errors."""
    built = kept("go-client", "".join(source.read_text() for source in SOURCES), build)

    def run(server, *options, **environment):
        done = subprocess.run(
            [built / "examples/go/bin/client", f"-address=127.0.0.1:{server.grpc_port}", *options],
            env={"AWS_ACCESS_KEY_ID": ACCESS_KEY, "AWS_SECRET_ACCESS_KEY": SECRET} | environment,
            capture_output=True,
            text=True,
            check=False,
        )
        return done.returncode, done.stdout, done.stderr

    return run


@pytest.fixture
def start_with_key(start_stator, tmp_path):
    def start(key, *options):
        (tmp_path / "keys").write_text(json.dumps(key))
        return start_stator("--access-keys", str(tmp_path / "keys"), *options)

    return start


def test_it_writes_an_item_that_boto3_reads(go_client, start_with_key):
    server = start_with_key(KEY)

    # Go orders a map anew each time: a client that signs other bytes than it sends may pass once.
    assert {go_client(server) for _ in range(20)} == {GREETED}

    with contextlib.closing(boto3_client(server.url)) as client:
        assert client.scan(TableName="Greetings")["Items"] == [
            {"Language": {"S": "Go"}, "Greeting": {"S": "Hello from Go"}, "Since": {"N": "2009"}}
        ]


def test_a_wrong_secret_is_refused(go_client, start_with_key):
    server = start_with_key(KEY)

    code, printed, errors = go_client(server, AWS_SECRET_ACCESS_KEY="wrong")

    assert (code, printed) == (1, "")
    assert errors.startswith("InvalidSignatureException: ")
    with contextlib.closing(boto3_client(server.url)) as client:
        assert client.list_tables()["TableNames"] == []


def test_it_signs_with_a_temporary_key_over_tls(go_client, start_with_key, tmp_path):
    authority = Authority(tmp_path, "authority")
    certificate, key = authority.sign("server")
    tls = (f"--https-certificate={certificate}", f"--https-key={key}")
    server = start_with_key(KEY | {"SessionToken": "token"}, *tls)

    assert go_client(server, f"-ca={authority.certificate}", AWS_SESSION_TOKEN="token") == GREETED


def test_a_token_stands_in_for_the_key_under_its_roles_policies(go_client, start_stator, tmp_path):
    authority, issuer = Authority(tmp_path, "authority"), Issuer()
    certificate, key = authority.sign("server")
    roles = {
        name: {"trust": trusting_token(), "policies": [f"AmazonDynamoDB{name}Access"]}
        for name in ("Full", "ReadOnly")
    }
    access, token = tmp_path / "access.json", tmp_path / "token"
    access.write_text(json.dumps({"providers": {ISSUER: issuer.provider()}, "roles": roles}))
    tls = (f"--https-certificate={certificate}", f"--https-key={key}")
    server = start_stator(f"--access={access}", *tls)

    def run(role, **claims):
        token.write_text(issuer.token(**claims))
        return go_client(server, f"-ca={authority.certificate}", f"-token={token}", f"-role={role}")

    assert run("Full") == GREETED
    assert "not authorized to perform: dynamodb:CreateTable" in run("ReadOnly")[2]
    assert run("Full", aud="other")[2] == "UnrecognizedClientException: Incorrect token audience\n"
