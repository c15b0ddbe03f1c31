"""Undeleting and purging with real processes."""

from contextlib import closing

import pytest

from support import blackbox
from support.table_bodies import attributes, create_body, index

ITEMS = [{"pk": {"S": f"{number:02}"}, "a": {"S": "x"}} for number in range(20)]
INDEXED = create_body(
    AttributeDefinitions=attributes(pk="S", a="S"),
    GlobalSecondaryIndexes=[index("by-a", "a")],
    StreamSpecification={"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"},
)


def ask(server, operation, **members):
    with closing(blackbox.Connection(server.url)) as connection:
        return connection.surely(operation, members)


def until_kept(server, name):
    def look():
        kept = ask(server, "StatorListDeletedTables").body["DeletedTables"]
        return next((each for each in kept if each["TableName"] == name), None)

    return blackbox.wait_for(look, f"the kept table {name}")


@pytest.mark.long
@pytest.mark.parametrize("zones", [1, 3])
def test_a_deleted_table_comes_back_after_a_crash_until_it_is_purged(start_stator, zones):
    flags = f"--zones={zones}", "--table-delay-seconds=0", "--keep-deleted-seconds=600"
    server = start_stator(*flags)
    with closing(blackbox.boto3_client(server.url)) as client:
        client.create_table(**INDEXED)
        blackbox.wait_until_active(client, "Music")
        for item in ITEMS:
            client.put_item(TableName="Music", Item=item)
        client.delete_table(TableName="Music")
        until_kept(server, "Music")
        assert client.list_tables()["TableNames"] == []
        client.create_table(**create_body())
    server.kill()

    server = start_stator(*flags)
    assert "another name" in ask(server, "StatorUndeleteTable", TableName="Music").message
    assert not ask(server, "StatorUndeleteTable", TableName="Music", TargetTableName="Back").error
    with closing(blackbox.boto3_client(server.url)) as client:

        def items(**members):
            found = blackbox.surely(client.scan, **members)["Items"]
            return sorted(found, key=lambda item: item["pk"]["S"])

        for name in ("Back", "Music"):
            blackbox.wait_until_active(client, name)
        assert items(TableName="Back") == items(TableName="Back", IndexName="by-a") == ITEMS
        assert items(TableName="Music") == []
        client.put_item(TableName="Back", Item={"pk": {"S": "new"}})
        client.delete_table(TableName="Back")
    until_kept(server, "Back")
    assert not ask(server, "StatorPurgeTable", TableName="Back").error
    assert ask(server, "StatorUndeleteTable", TableName="Back").error == "ResourceNotFoundException"
