"""AWS's four DAX clients, each within a small program that is built or fetched once.

A program is given a URL, and a key by its environment. It reads lines of `[operation, body]` in
DynamoDB's JSON, and answers each with a line: the result, or `Error` with its `Message`.
"""

from __future__ import annotations

import json
import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest
from cryptography import x509
from cryptography.hazmat.primitives.serialization import BestAvailableEncryption, pkcs12

from support.blackbox import REGION
from support.machine.java import JAVA, NoJava, built_program
from testbed.cache import kept
from testbed.programs import GO_FLAGS, go

HERE = Path(__file__).resolve().parent
LANGUAGES = ("python", "javascript", "go", "java")
BUILD_SECONDS = 600.0
RUN_SECONDS = 100.0


def command_of(language: str) -> list[str]:
    """Only a developer's machine may lack a tool: `.ci/run` installs them."""
    if language == "python":
        return [sys.executable, str(HERE / "python_calls.py")]
    if language == "go":
        return [str(_kept("go", _build_with_go) / "calls")]
    if language == "javascript":
        return node_program("javascript", "calls.js")
    try:
        built = built_program("dax-client", HERE / "java" / "DaxCalls.java")
    except NoJava as absent:
        pytest.skip(str(absent))
    return [*JAVA, "-cp", f"{built}:{built}/*", "DaxCalls"]


def node_program(folder: str, name: str) -> list[str]:
    """The command of a program in a folder beside this file, whose packages are installed once."""
    if not (shutil.which("node") and shutil.which("npm")):
        pytest.skip("a client in JavaScript needs Node and npm (apt-get install npm)")
    return ["node", str(_kept(folder, _install_with_npm) / name)]


def _kept(language, build) -> Path:
    sources = sorted(each for each in (HERE / language).iterdir() if each.is_file())

    def fill(folder):
        for source in sources:
            shutil.copy(source, folder)
        build(folder)

    return kept(f"dax-{language}", "".join(each.read_text() for each in sources), fill)


def _build_with_go(folder: Path) -> None:
    go(folder, "build", *GO_FLAGS, "-o", "calls", ".")


def _install_with_npm(folder: Path) -> None:
    command = ["npm", "ci", "--no-audit", "--no-fund", "--ignore-scripts"]
    subprocess.run(command, cwd=folder, check=True, timeout=BUILD_SECONDS)


def environment_of(key: dict[str, str], authority: Path | None = None) -> dict[str, str]:
    """`key` is as a file of access keys has it. `authority` is the one that the client trusts."""
    environment = {
        "PATH": os.environ["PATH"],
        "AWS_REGION": REGION,
        "AWS_EC2_METADATA_DISABLED": "true",
        "AWS_ACCESS_KEY_ID": key["AccessKeyId"],
        "AWS_SECRET_ACCESS_KEY": key["SecretAccessKey"],
    }
    if "SessionToken" in key:
        environment["AWS_SESSION_TOKEN"] = key["SessionToken"]
    if authority is not None:
        environment |= _trusting(authority)
    return environment


def answers(command, url: str, calls, key: dict[str, str], authority: Path | None = None):
    lines = "".join(json.dumps(each) + "\n" for each in calls)
    done = subprocess.run(
        [*command, url],
        input=lines,
        env=environment_of(key, authority),
        capture_output=True,
        encoding="utf-8",
        timeout=RUN_SECONDS,
        check=False,
    )
    said = [json.loads(line) for line in done.stdout.split("\n") if line.startswith("{")]
    if len(said) != len(calls):
        raise ClientFailed(f"{len(said)} of {len(calls)} answers:\n{done.stderr[-3000:]}")
    return said


class ClientFailed(Exception):
    """Its program ended early. The text is what it wrote."""


def _trusting(authority: Path) -> dict[str, str]:
    certificate = x509.load_pem_x509_certificate(authority.read_bytes())
    store = authority.with_suffix(".p12")
    store.write_bytes(
        pkcs12.serialize_java_truststore(
            [pkcs12.PKCS12Certificate(certificate, b"tests")], BestAvailableEncryption(b"public")
        )
    )
    java = f"-Djavax.net.ssl.trustStore={store} -Djavax.net.ssl.trustStorePassword=public"
    return {
        "SSL_CERT_FILE": str(authority),
        "NODE_EXTRA_CA_CERTS": str(authority),
        "JAVA_TOOL_OPTIONS": java,
    }
