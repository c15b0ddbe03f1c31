"""The files of `make release` work by themselves, outside the clone.

With STATOR_RELEASE, the files in that directory are tested. Otherwise they are built, without the
compiled wheel, which takes minutes. tests/containers installs the packaged chart on kind.
"""

import contextlib
import json
import os
import re
import subprocess
import sys
import tarfile
import zipfile
from pathlib import Path

import pytest
import yaml
from releasing.artifacts import LOCK, install_locked, version

from cluster.separate import create_music, has, put
from support.blackbox import ROOT, Stator, boto3_client
from testbed.programs import program

pytestmark = [pytest.mark.long, pytest.mark.timeout(800)]
GIVEN = os.environ.get("STATOR_RELEASE")
COMPILED_WHEEL = "*-cp3*-manylinux*.whl" if sys.platform == "linux" else "*-cp3*.whl"
INTERPRETED_WHEEL = "stator-*-py3-none-any.whl"
CLIENT_WHEEL = f"stator_client-{version()}-py3-none-any.whl"
CLIENT_BYTES_MAX = 40_000_000
IMAGE = "registry.example/team/stator"
RUNBOOKS = "https://docs.example/playbook.html"
PROGRAM = """\
import asyncio
import sys

from stator_core.errors import ConditionalCheckFailedException
from stator_node.client import BlockingClient, Client

with BlockingClient(sys.argv[1], tls=False) as client:
    client.create_table(
        TableName="Films",
        AttributeDefinitions=[{"AttributeName": "Title", "AttributeType": "S"}],
        KeySchema=[{"AttributeName": "Title", "KeyType": "HASH"}],
        BillingMode="PAY_PER_REQUEST",
    )
    client.wait_until_table_exists(TableName="Films")
    try:
        for _ in range(2):
            client.put_item(
                TableName="Films",
                Item={"Title": {"S": "M"}},
                ConditionExpression="attribute_not_exists(Title)",
                ReturnValuesOnConditionCheckFailure="ALL_OLD",
            )
    except ConditionalCheckFailedException as error:
        print(error.item)


async def main() -> None:
    async with Client(sys.argv[1], tls=False) as client:
        print((await client.list_tables())["TableNames"])


asyncio.run(main())
"""


@pytest.fixture(scope="module")
def dist(tmp_path_factory):
    if GIVEN:
        return Path(GIVEN)
    into = tmp_path_factory.mktemp("dist")
    path = f"{program('helm').parent}:{os.environ['PATH']}"
    words = [sys.executable, "-m", "releasing", into, "--no-compiled", f"--image={IMAGE}"]
    words.append(f"--runbooks={RUNBOOKS}")
    subprocess.run(words, cwd=ROOT, env=os.environ | {"PATH": path}, check=True)
    return into


@pytest.mark.parametrize("build", ["interpreted", "compiled"] if GIVEN else ["interpreted"])
def test_a_wheel_serves_three_zones(dist, build, tmp_path):
    (wheel,) = dist.glob(COMPILED_WHEEL if build == "compiled" else INTERPRETED_WHEEL)
    programs = install_locked(tmp_path / "environment", str(wheel)).parent

    said = subprocess.check_output([programs / "stator", "--version"], cwd=tmp_path, text=True)
    assert said == f"stator {version()} ({build})\n"
    server = Stator(tmp_path, "--zones=3")
    server.command[0], server.environment = str(programs / "stator"), {"PYTHONPATH": ""}
    server.start()
    try:
        with contextlib.closing(boto3_client(server.url)) as client:
            create_music(client)
            put(client, "a")
            assert has(client, "a")
    finally:
        assert server.stop() == 0
    with zipfile.ZipFile(wheel) as archive:
        assert len([each for each in archive.namelist() if each.endswith("/py.typed")]) == 3
    assert_has_the_contract(programs / "python", tmp_path)


@pytest.fixture(scope="module")
def python_with_client(dist, tmp_path_factory):
    return install_locked(tmp_path_factory.mktemp("client"), str(dist / CLIENT_WHEEL))


def test_the_clients_wheel_is_small_and_adds_no_command(dist, python_with_client, tmp_path):
    installed = python_with_client.parents[1] / "lib"
    subprocess.run([python_with_client, "-m", "compileall", "-q", installed], check=True)  # as pip

    assert sum(file.stat().st_size for file in installed.rglob("*")) < CLIENT_BYTES_MAX
    with zipfile.ZipFile(dist / CLIENT_WHEEL) as archive:
        names = {Path(name).name for name in archive.namelist()}
    assert "LICENSE" in names and "entry_points.txt" not in names
    assert_has_the_contract(python_with_client, tmp_path)


def test_the_clients_wheel_talks_to_a_server(python_with_client, start_stator, tmp_path):
    address = f"127.0.0.1:{start_stator().grpc_port}"
    (tmp_path / "program.py").write_text(PROGRAM)

    command = [python_with_client, "-I", "program.py", address]
    said = subprocess.check_output(command, cwd=tmp_path, text=True)

    assert said == "{'Title': {'S': 'M'}}\n['Films']\n"


def test_the_clients_wheel_has_its_types(python_with_client, tmp_path):
    (tmp_path / "program.py").write_text(PROGRAM)
    (tmp_path / "wrong.py").write_text(PROGRAM.replace("ConditionExpression", "Condition"))
    mypy = [sys.executable, "-I", "-m", "mypy", f"--python-executable={python_with_client}"]
    mypy += ["--strict", "--cache-dir=cache", "program.py", "wrong.py"]

    said = subprocess.run(mypy, cwd=tmp_path, capture_output=True, text=True, check=False).stdout

    assert re.findall(r"(?m)^(\S+):\d+: error: .*\[(.+)\]$", said) == [("wrong.py", "call-arg")]


def test_the_clients_wheel_beside_the_servers_changes_none_of_its_files(dist):
    (server_wheel,) = dist.glob(INTERPRETED_WHEEL)

    with zipfile.ZipFile(dist / CLIENT_WHEEL) as client, zipfile.ZipFile(server_wheel) as server:
        names = [name for name in client.namelist() if ".dist-info/" not in name]
        assert [name for name in names if client.read(name) != server.read(name)] == []


def assert_has_the_contract(python, folder):
    """It is where docs/develop/grpc.md looks for it."""
    line = re.search(r"python -c '(.*/proto.*)'", (ROOT / "docs/develop/grpc.md").read_text())[1]
    found = Path(subprocess.check_output([python, "-I", "-c", line], cwd=folder, text=True).strip())

    for name in ("stator/v1/data.proto", "stator/v1/stream.proto"):
        assert (found / name).read_text() == (ROOT / "proto" / name).read_text()


def test_the_checksums_are_of_all_files(dist):
    checked = subprocess.check_output(["sha256sum", "--check", "SHA256SUMS"], cwd=dist, text=True)

    assert re.findall(r"(.+): OK", checked) == sorted(each.name for each in dist.glob("stator*"))
    assert CLIENT_WHEEL in checked


def test_the_sbom_has_the_locked_versions_and_no_path_of_this_machine(dist):
    text = (dist / f"stator-{version()}.cdx.json").read_text()
    found = {each["name"].lower(): each["version"] for each in json.loads(text)["components"]}

    for name in ("rocksdict", "kopf", "boto3"):
        assert f"\n{name}=={found[name]}" in LOCK.read_text()
    assert "pytest" not in found and "file://" not in text


def test_the_chart_and_the_manifests_name_the_image(dist):
    with tarfile.open(dist / f"stator-{version()}.tgz") as chart:
        repository = yaml.safe_load(chart.extractfile("stator/values.yaml"))["image"]["repository"]
    manifests = (dist / f"stator-{version()}.yaml").read_text()
    kinds = [each["kind"] for each in yaml.safe_load_all(manifests) if each]

    assert GIVEN or repository == IMAGE
    assert f"{repository}:{version()}" in manifests
    assert kinds[0] == "Namespace" and "Deployment" in kinds and "StoragePool" not in kinds
    assert kinds.count("CustomResourceDefinition") == len([*(ROOT / "crds").glob("*.yaml")])


def test_the_packaged_alerts_link_to_the_runbooks(dist):
    helm = [program("helm"), "template", dist / f"stator-{version()}.tgz", "--kube-version=1.31.0"]
    given = [f"--set=prometheusRule.runbookUrl={RUNBOOKS}"] if GIVEN else []

    said = subprocess.check_output([*helm, "--set=prometheusRule.enabled=true", *given], text=True)

    assert f"runbook_url: {RUNBOOKS}#statordiskfull\n" in said


def test_the_workflows_pass_actionlint():
    subprocess.run([program("actionlint")], cwd=ROOT, check=True)
