"""Backups and recovery. `test_table_walks.py` restores to a second, and exports."""

from support.blackbox import wait_for
from support.console.console_tables import page_of


def test_a_backup_outlives_its_table_and_goes_by_that_name(visitor, client, create_table):
    here = f"/tables/{(name := create_table())}/backups"
    assert visitor.post(here, name="before").location == here
    wait_for(lambda: "AVAILABLE" in page_of(visitor, here).text or None, "the backup")
    client.delete_table(TableName=name)

    link = page_of(visitor, "/backups", table=name).link("before")

    assert f"Table {name}" in page_of(visitor, link).text
    arn = client.list_backups(TableName=name)["BackupSummaries"][0]["BackupArn"]
    assert visitor.post("/backups/delete", arn=arn, confirm="before").status == 400
    assert visitor.post("/backups/delete", arn=arn, confirm=name).location == "/backups"
    assert client.list_backups(TableName=name)["BackupSummaries"] == []


def test_losing_history_asks_for_the_name(visitor, create_table):
    here = f"/tables/{(name := create_table())}/backups"
    assert visitor.post(f"{here}/recovery", days=7).location == here
    assert visitor.post(f"{here}/recovery", days=9).location == here

    assert "to confirm" in visitor.post(f"{here}/recovery", days=8).text
    assert "to confirm" in visitor.post(f"{here}/recovery", off="").text
    wrong = visitor.post(f"{here}/restore", target="copy", when="chosen", time="noon")
    assert "Write the time like" in wrong.text
    assert "for 9 days" in page_of(visitor, here).text
    assert visitor.post(f"{here}/recovery", off="", confirm=name).location == here
    assert "Recovery is off" in page_of(visitor, here).text
