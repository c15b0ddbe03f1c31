"""A real Stator that archives to the test's S3 server through a proxy, and what its table holds."""

from __future__ import annotations

import contextlib
import io
import json
import random
import time
import uuid
from typing import NamedTuple

from cluster.zones import TABLE
from stator_node.cli import commands
from support.blackbox import Connection, wait_for
from support.table_bodies import attributes, create_body, keys

SECRET_VALUE = "nobody-may-read-this"
KEYS = 40
NOT_TWICE = ("CreateTable", "DeleteBackup", "RestoreTableToPointInTime")


class Said(NamedTuple):
    code: int
    out: str
    err: str


class Archived:
    """`items` is what the table must hold."""

    def __init__(self, server, proxy):
        self.server, self.proxy = server, proxy
        self.items = {}
        self._chance = random.Random(server.folder.name)

    def call(self, operation, **members):
        with contextlib.closing(Connection(self.server.url)) as connection:
            ask = connection.call if operation in NOT_TWICE else connection.surely
            answer = ask(operation, members)
        assert answer.error is None, answer.text
        return answer.body

    def command(self, *words):
        out, err = io.StringIO(), io.StringIO()
        with contextlib.redirect_stdout(out), contextlib.redirect_stderr(err):
            code = commands.run([*map(str, words), "--endpoint-url", self.server.url])
        return Said(code, out.getvalue(), err.getvalue())

    def until(self, look, what):
        return wait_for(lambda: look() or time.sleep(0.1), what, 200)

    def make_table(self):
        schema = {"KeySchema": keys("pk"), "AttributeDefinitions": attributes(pk="S")}
        self.call("CreateTable", **create_body(TableName=TABLE, **schema))
        describe = lambda: self.call("DescribeTable", TableName=TABLE)["Table"]
        self.until(lambda: describe()["TableStatus"] == "ACTIVE", "the table")
        self.table_id = describe()["TableId"]
        self.write()

    def recover(self, is_on=True):
        wish = {"PointInTimeRecoveryEnabled": is_on}
        self.call("UpdateContinuousBackups", TableName=TABLE, PointInTimeRecoverySpecification=wish)

    def write(self):
        """Deletes two items, puts five, and one that no later write hides. Safe to send twice."""
        names = [f"key-{each}" for each in self._chance.sample(range(KEYS), 7)]
        mark, writes = self._chance.randbytes(8).hex(), []
        for name in names[:2]:
            self.items.pop(name, None)
            writes.append({"DeleteRequest": {"Key": {"pk": {"S": name}}}})
        for name in (*names[2:], mark):
            self.items[name] = {"pk": {"S": name}, "value": {"S": f"{SECRET_VALUE} {mark}"}}
            writes.append({"PutRequest": {"Item": self.items[name]}})
        assert not self.call("BatchWriteItem", RequestItems={TABLE: writes})["UnprocessedItems"]

    def moment(self):
        """A time between two writes, and the items then."""
        time.sleep(0.003)
        now = round(time.time(), 3)
        time.sleep(0.003)
        return now, dict(self.items)

    def back_up(self):
        """Its ARN, once the store has all that was written."""
        asked = {"TableName": TABLE, "BackupName": "Nightly", "ClientToken": uuid.uuid4().hex}
        details = lambda: self.call("StatorCreateBackup", **asked)["BackupDetails"]
        self.until(lambda: details()["BackupStatus"] == "AVAILABLE", "the backup")
        return details()["BackupArn"]

    def scan(self, table=TABLE):
        page = self.call("Scan", TableName=table, ConsistentRead=True)
        assert "LastEvaluatedKey" not in page
        return {each["pk"]["S"]: each for each in page["Items"]}

    def restored(self, *source):
        target = f"Restored-{uuid.uuid4().hex}"
        said = self.command("archive", "restore", target, *source)
        assert said.code == 0, said
        return self.scan(target)

    def tables(self):
        return self.call("ListTables")["TableNames"]

    def listed(self):
        return json.loads(self.command("archive", "list", "--output", "json").out)
