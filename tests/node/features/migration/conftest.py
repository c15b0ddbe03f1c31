"""Two servers for a file and the command between them, or a model in virtual time."""

from __future__ import annotations

import pytest

from simulation.migration.migration_world import SimulatedMigration
from support.blackbox import Stator
from support.migrating import Migrate, Side


def _side(folders, name):
    server = Stator(folders.mktemp(name), "--no-sync").start()
    side = Side(server.url)
    side.buckets = server.folder / "data" / "buckets"
    yield side
    server.kill()


@pytest.fixture(scope="module")
def source(tmp_path_factory):
    yield from _side(tmp_path_factory, "source")


@pytest.fixture(scope="module")
def target(tmp_path_factory):
    yield from _side(tmp_path_factory, "target")


@pytest.fixture
def migrate(tmp_path, source, target):
    with Migrate(tmp_path, source, target) as made:
        yield made


@pytest.fixture
def world():
    return SimulatedMigration()
