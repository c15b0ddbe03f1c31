"""Two migrations that a release began and did not finish: one was copying, the other was ready.

Sources and targets are tables of one server. `record.py` has the release kill both runs, and
`test_migrations.py` continues them.
"""

from __future__ import annotations

from released import story
from support.migrating import EVERY_TYPE, Migrate, Side, key

# The targets by their sources.
TABLES = {"Copying": "Copying.new", "Ready": "Ready.new"}
ITEMS = 60


def migrate_command(deployment):
    side = Side(deployment.server.url)
    return Migrate(deployment.folder, side, side)


def change(side, table, first):
    """Put ten items anew, delete ten, and add one."""
    for number in range(first, ITEMS, 6):
        side.put(table, number, changed={"N": str(first)})
        side.call("DeleteItem", TableName=table, Key=key(number + 1))
    side.put(table, ITEMS + first)


def write_folders(deployment, release):
    """Have a release write; returns what a later one is to find."""
    deployment.start(release)
    side, environment = Side(deployment.server.url), deployment.environment(release)
    for table in TABLES:
        side.create(name=table, stream=None)
        heavy = EVERY_TYPE | {"load": {"S": "x" * 4_000}}  # One read unit each.
        side.fill(table, (key(number) | heavy for number in range(ITEMS)))
    with migrate_command(deployment) as migrate:
        ready = migrate.start("run", "Ready=Ready.new", "--enable-stream", **environment)
        ready.wait_until_said("ready: stop the writers")
        change(side, "Ready", 0)
        ready.wait_until_said("21 changes applied")

        slowly = "--enable-stream", "--read-units=1"
        copying = migrate.start("run", "Copying=Copying.new", *slowly, **environment)
        copying.wait_until_said("lag")
        change(side, "Copying", 0)
        status = lambda: migrate("status", "Copying=Copying.new", **environment)
        story.wait_until(lambda: "21 changes applied" in status(), "changes during the copy")
        for run in (copying, ready):
            run.kill()
        assert "copying" in status() and "copying: 0 " not in status(), status()
    for table, target in TABLES.items():
        change(side, table, 2)  # These changes wait in the stream.
        assert side.items(table) != side.items(target) != {}
    assert len(side.items("Copying.new")) < len(side.items("Copying"))
    found = {"items": {table: story.items(deployment.server, table) for table in TABLES}}
    deployment.stop()
    return found | {"now": deployment.calendar.now()}
