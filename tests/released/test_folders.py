"""The first promise: the folders that a release wrote (`record.py`) open whole in today's code.

The processes begin at the date on which the folders were left, whatever the machine's is.
"""

from __future__ import annotations

import re

import pytest

from cluster.fake_operator import FakeOperator
from released import answers, stores, story
from released.deployments import DEPLOYMENTS, Pool, nobody_at
from released.releases import LATEST, RELEASES, latest_in_ci, unpack
from stator_node.engine.object_store.keyring import make_keys
from support.blackbox import ServerFailed
from support.encrypted_stores import files_showing, wait_until_encrypted

pytestmark = pytest.mark.parametrize("release", latest_in_ci(RELEASES))
MARKS = {"pool": [pytest.mark.long], "three-zones": [pytest.mark.long, pytest.mark.thorough]}
NAMES = [pytest.param(name, marks=MARKS.get(name, [])) for name in DEPLOYMENTS]


@pytest.mark.parametrize("name", DEPLOYMENTS)
def test_the_folders_hold_every_kind_of_record_and_nothing_of_a_machine(release, name, tmp_path):
    expected = unpack(release, name, tmp_path)

    assert stores.kinds(tmp_path) == {at: set(kinds) for at, kinds in expected["kinds"].items()}
    content = b"".join(path.read_bytes() for path in tmp_path.rglob("*") if path.is_file())
    assert re.findall(rb"/(?:tmp|var|root|home|work)/\w+", content) == []
    assert set(re.findall(rb'(?:host\.identity|"pod":")([a-z]{1,8})', content)) == {b"released"}


@pytest.mark.parametrize("name", NAMES)
def test_the_folders_are_read_written_and_verified(release, name, tmp_path):
    expected = unpack(release, name, tmp_path)
    with nobody_at(expected["ports"]), DEPLOYMENTS[name](tmp_path, expected["now"]) as deployment:
        deployment.start(None)
        everything_is_there(deployment, expected)
        for each in story.tables(deployment.server):  # Some have asked for encryption.
            table = answers.call(deployment.server, "DescribeTable", TableName=each)["Table"]
            assert "SSEDescription" not in table
        if (name, release) == ("pool", LATEST):
            its_object_is_told_of_the_missing_key(deployment, "Counts1")
        old_tables_take_writes(deployment, expected["items"])
        a_new_table_is_apart_from_the_old(deployment)
        count = old_items_expire(deployment)
        kept = answers.call(deployment.server, "StatorListDeletedTables")["DeletedTables"]
        count += sum(table["ItemCount"] for table in kept)
        deployment.settle()
        deployment.stop()

        said = deployment.verify()
        for copy in deployment.copies():
            assert f" {count} items" in said[copy]
        stores.assert_same_items(deployment.copies())


# Three zones have a pool's folders.
@pytest.mark.long
@pytest.mark.parametrize("name", ["one-process", pytest.param("pool", marks=pytest.mark.thorough)])
def test_the_folders_are_encrypted_and_then_refused_by_their_release(release, name, tmp_path):
    expected = unpack(release, name, tmp_path)
    for *_, answer in expected["exchanges"]:  # A key that a table only named is not its key now.
        answer.get("Table", {}).get("SSEDescription", {}).pop("KMSMasterKeyArn", None)
    make_keys(tmp_path / "key")
    key = f"--encryption-key={tmp_path / 'key'}"
    with nobody_at(expected["ports"]), DEPLOYMENTS[name](tmp_path, expected["now"]) as deployment:
        assert files_showing(deployment.data, '{"S":"')
        deployment.start(None, key)
        wait_until_encrypted(deployment.data)
        story.wait_until(lambda: is_described_as_encrypted(deployment.server), "all have said so")
        everything_is_there(deployment, expected)
        deployment.stop()

        assert files_showing(deployment.data, '{"S":"') == []
        if name == "one-process":
            deployment.verify(key)
            with pytest.raises(ServerFailed, match=r"has format 5; .* Use the version that wrote"):
                deployment.start(release)


def its_object_is_told_of_the_missing_key(pool, name):
    def told():
        tables = FakeOperator(pool.pods.operator_port).ask("GET", "tables")["tables"]
        return str([table for table in tables if table["name"] == name])

    story.wait_until(lambda: "Set spec.encryption" in told(), "the refusal")


def is_described_as_encrypted(server):
    table = answers.call(server, "DescribeTable", TableName="Counts1")["Table"]
    return table["SSEDescription"]["Status"] == "ENABLED"


def everything_is_there(deployment, expected):
    server, items = deployment.server, expected["items"]
    story.wait_until(lambda: story.tables(server) == sorted(items), "the deletion goes on")
    deployment.settle()
    story.wait_until_done(server, items)
    answers.assert_answered_alike(server, expected["exchanges"])
    assert {name: story.items(server, name) for name in items} == items
    added = answers.read(server, "Scan", TableName="Updating", IndexName="added")
    assert len(added["Items"]) == len(items["Updating"]) > 0
    if isinstance(deployment, Pool):
        now = {each["name"]: each for each in deployment.wishes()}
        then = {each["name"]: each for each in expected["wishes"]}
        if not deployment.key_flags():  # Then no table is encrypted, whatever it has asked for.
            for wish in then.values():
                (wish["table"] or {}).pop("SSESpecification", None)
        assert answers.cut_to(then, now) == then != {}


def old_tables_take_writes(deployment, items):
    """Indexes lose the entries of old items, and the stream goes on behind its old records."""
    server = deployment.server
    before = records_of(server, "Songs1")
    for name, old in items.items():
        table = answers.call(server, "DescribeTable", TableName=name)["Table"]
        for item in [each for each in old if "ends" not in each][:1]:
            key = {"TableName": name, "Key": answers.key_of(table, item)}
            deleted = answers.call(server, "DeleteItem", **key, ReturnValues="ALL_OLD")
            assert deleted["Attributes"] == item
        answers.call(server, "PutItem", TableName=name, Item=story.item(51))
        assert story.item(51) in story.items(server, name)
    story.wait_until_done(server, items)
    deployment.settle()
    new = []
    for old, now in zip(before, records_of(server, "Songs1"), strict=True):
        assert now[: len(old)] == old
        new += [each["eventName"] for each in now[len(old) :]]
    assert sorted(new) == ["INSERT", "REMOVE"]


def records_of(server, name):
    return [
        answers.read(server, "GetShardIterator", **at, ShardIteratorType="TRIM_HORIZON")["Records"]
        for at in story.shards(server, name)
    ]


def a_new_table_is_apart_from_the_old(deployment):
    with deployment.keeping_tables():
        story.create(deployment.server, "Later", story.PLAIN)
    story.wait_until_done(deployment.server, ["Later"])
    assert story.items(deployment.server, "Later") == []


def old_items_expire(deployment):
    """A year later those that were to end have, and no others. Returns how many are left."""
    server = deployment.server

    def all_items():
        return [each for name in story.tables(server) for each in story.items(server, name)]

    lasting = [each for each in all_items() if "ends" not in each]
    assert lasting != all_items()
    calendar = deployment.calendar  # `stator local` waits after a leap, and a pool need not.
    (calendar.advance if isinstance(deployment, DEPLOYMENTS["pool"]) else calendar.sleep)(
        story.YEAR
    )
    story.wait_until(lambda: all_items() == lasting, "items expire")
    story.wait_until_done(server, story.tables(server))
    return len(lasting)
