"""A feature is one folder and one line: without them, the rest still imports, starts and serves."""

from __future__ import annotations

import asyncio
import os
import shutil
import subprocess
import sys

import pytest

from fake_api import FakeApi
from fake_cluster import pool_body
from running_operator import address, process
from support.api.control_plane import table_body
from support.blackbox import ROOT, Stator, boto3_client, surely, wait_until_active

pytestmark = [pytest.mark.long, pytest.mark.thorough]

PACKAGES = {"core": "stator_core", "node": "stator_node", "operator": "stator_operator"}
IN_OPERATOR = {"cache": "caches"}  # a feature's folder there, if it has one
IMPORT_ALL = """
import importlib, pkgutil, sys
for name in sys.argv[1:]:
    package = importlib.import_module(name)
    print(package.__path__[0])
    for module in pkgutil.walk_packages(package.__path__, f"{name}."):
        importlib.import_module(module.name)
"""
NAME, KEY = {"TableName": "Music"}, {"pk": {"S": "a"}}
ITEM = KEY | {"title": {"S": "b"}}


def copy_without(feature, folder):
    """The bytecode is copied too, which saves compiling it."""
    for top, package in PACKAGES.items():
        shutil.copytree(ROOT / top / package, folder / package)
    shutil.rmtree(folder / "stator_core/features" / feature)
    shutil.rmtree(folder / "stator_node/features" / feature)
    remove_line(folder / "stator_node/features/__init__.py", feature)
    if name := IN_OPERATOR.get(feature):
        shutil.rmtree(folder / "stator_operator" / name)
        remove_line(folder / "stator_operator/resources/custom_resources.py", name)


def remove_line(listing, name):
    lines = listing.read_text().splitlines(keepends=True)
    (own,) = [line for line in lines if f'"{name}"' in line]
    listing.write_text("".join(line for line in lines if line != own))


def put_and_get(folder, environment, *flags):
    folder.mkdir()
    server = Stator(folder, *flags)
    server.environment = environment
    try:
        client = boto3_client(server.start().url)
        client.create_table(**table_body(**NAME))
        wait_until_active(client, NAME["TableName"])
        surely(client.put_item, **NAME, Item=ITEM)
        return surely(client.get_item, **NAME, Key=KEY, ConsistentRead=True)["Item"]
    finally:
        server.stop()


@pytest.mark.parametrize("feature", ["cache", "vectors"])
def test_the_rest_works_without_its_folders_and_its_line(feature, tmp_path):
    source = tmp_path / "source"
    copy_without(feature, source)
    environment = {"PYTHONPATH": str(source)}

    command = [sys.executable, "-c", IMPORT_ALL, *PACKAGES.values()]
    imported = subprocess.run(command, env=os.environ | environment, capture_output=True, text=True)

    assert imported.returncode == 0, imported.stderr
    assert imported.stdout.split() == [str(source / package) for package in PACKAGES.values()]
    # With --preload the deferred parts are attached too, and their late imports run.
    assert put_and_get(tmp_path / "one", environment, "--preload") == ITEM
    assert put_and_get(tmp_path / "three", environment, "--zones=3") == ITEM


def test_the_operator_makes_a_pool_without_the_cache(tmp_path, monkeypatch):
    copy_without("cache", tmp_path / "source")
    monkeypatch.setenv("PYTHONPATH", str(tmp_path / "source"))

    async def scene():
        async with FakeApi() as server:
            server.put(pool_body())
            async with process(tmp_path, address(server)) as running:
                await running.until_it_says("StoragePool music/default")
            assert len(server.of("StatefulSet")) == 3
            return {each.plural for each in server.asked}

    assert asyncio.run(scene()) & {"triggers", "caches"} == {"triggers"}
