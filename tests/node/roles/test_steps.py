"""The steps of a start: what they may do, and how their failure ends the process."""

from __future__ import annotations

import subprocess
import sys

import orjson
import pytest

from stator_core.errors import ServiceUnavailable, ThrottlingException, ValidationException
from stator_node.interfaces import Caller
from stator_node.roles.role import CannotStart
from stator_node.roles.steps import OwnClient
from support import virtual_time

ITEMS = [{"pk": {"S": str(number)}} for number in range(60)]
SERVER = """
import dataclasses, sys
from stator_node.cli import commands
from support.api.control_plane import table_body

async def fill(client):
    await client.call("CreateTable", table_body(TableName="Filled"))
    await client.call("DescribeTable", {"TableName": "Filled"})
    await client.put_items("Filled", ({"pk": {"S": str(n)}} for n in range(60)))
    scan = {"TableName": "Filled", "ConsistentRead": True}
    print("items:", (await client.call("Scan", scan))["Count"])

async def fail(client):
    await client.call("Scan", {"TableName": "Absent"})

settings = dataclasses.replace(commands.parse(sys.argv[1:]), steps=(fill, fail))
sys.exit(commands.command_named("local").run(settings))
"""


class UnwillingTable:
    """Raises its errors one after the other, and then takes ten items of each batch."""

    def __init__(self, *errors):
        self.errors, self.items = list(errors), []

    def execute(self, operation, body, caller):
        if self.errors:
            raise self.errors.pop()
        writes = body["RequestItems"]["Table"]
        self.items += [each["PutRequest"]["Item"] for each in writes[:10]]
        return orjson.dumps({"UnprocessedItems": {"Table": writes[10:]}})


def put(table):
    virtual_time.run(OwnClient(table, Caller("", "", "")).put_items("Table", ITEMS))


def test_each_item_is_written_once_through_throttling_and_a_lost_leader(caplog):
    table = UnwillingTable(*[ThrottlingException()] * 50, *[ServiceUnavailable()] * 3)
    with caplog.at_level("INFO"):
        put(table)
    assert sorted(table.items, key=ITEMS.index) == ITEMS
    assert caplog.text.count("Table is throttled") == 1


@pytest.mark.parametrize("errors", [[ValidationException("no")], [ServiceUnavailable("no")] * 99])
def test_a_refusal_or_a_lasting_failure_ends_the_start(errors):
    with pytest.raises(CannotStart, match=f"into Table: {errors[0].name()}: no"):
        put(UnwillingTable(*errors))


@pytest.mark.long
@pytest.mark.parametrize("zones", [1, 3])
def test_steps_need_no_key_and_a_failed_one_ends_the_process(tmp_path, pytestconfig, zones):
    access = pytestconfig.rootpath / "examples" / "access" / "local.yaml"
    words = [f"--folder={tmp_path / 'data'}", "--port=0", "--grpc-port=0", f"--zones={zones}"]
    done = subprocess.run(
        [sys.executable, "-c", SERVER, "local", *words, f"--access={access}"],
        cwd=pytestconfig.rootpath / "tests",
        capture_output=True,
        text=True,
        check=False,
    )
    assert (done.returncode, done.stdout) == (1, "items: 60\n"), done.stderr
    assert "stator: a request of the start was refused: ResourceNotFoundException" in done.stderr
