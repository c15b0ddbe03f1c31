"""A source that is a global table, and is written in its other Region."""

from __future__ import annotations

from contextlib import ExitStack

import pytest

from support.blackbox import REGION, Stator, wait_for
from support.linked_regions import regions_flag
from support.migrating import Load, Migrate, Side

pytestmark = [pytest.mark.long, pytest.mark.thorough]

OTHER = "eu-west-1"
UNITS = {"ReadCapacityUnits": 400, "WriteCapacityUnits": 1}


@pytest.fixture(scope="module")
def regions(tmp_path_factory):
    flag, sides = regions_flag(REGION, OTHER), []
    with ExitStack() as stack:
        for each in (REGION, OTHER):
            server = Stator(tmp_path_factory.mktemp(each), f"--region={each}", flag).start()
            stack.callback(server.kill)
            sides.append(Side(server.url, each))
        yield sides


def global_table(here, there, items):
    name = here.create(items)
    here.call("UpdateTable", TableName=name, ReplicaUpdates=[{"Create": {"RegionName": OTHER}}])
    states = lambda: [each["ReplicaStatus"] for each in here.describe(name).get("Replicas", ())]
    wait_for(lambda: states() == ["ACTIVE"] or None, "the replica", 60)
    for each in (here, there):
        each.wait_until_active(name)
    return name


def test_it_goes_into_an_encrypted_target_with_enforced_units(regions, start_stator, tmp_path):
    here, there = regions
    name = global_table(here, there, 400)
    flags = f"--encryption-key={tmp_path / 'key'}", "--enforce-capacity"
    target = Side(start_stator(*flags, data=tmp_path / "target").url)
    target.create(name=name, stream=None, BillingMode="PROVISIONED", ProvisionedThroughput=UNITS)
    with Migrate(tmp_path, here, target) as migrate:
        with Load(there, name, 450, seed=6, threads=1) as load:
            run = migrate.start("run", name)
            run.wait_until_said("the target throttles BatchWriteItem")
            more = UNITS | {"WriteCapacityUnits": 1000}
            target.call("UpdateTable", TableName=name, ProvisionedThroughput=more)
            run.wait_until_said("ready: stop")
        wait_for(lambda: here.items(name) == load.expected or None, "replication")
        said = migrate("finish", name)

    assert f"warning: a write in {OTHER} is copied only if" in said
    assert target.items(name) == load.expected


def test_its_own_replica_is_no_target(regions, tmp_path):
    name = global_table(*regions, 1)
    with Migrate(tmp_path, *regions) as migrate:
        said = migrate("run", name, f"--target-region={OTHER}", "--overwrite", "--finish", code=3)

    assert "replicas of one global table" in said
