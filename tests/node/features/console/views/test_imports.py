"""The pages of imports. `test_table_walks.py` imports an export in Chromium."""

import gzip

from support.access.access_policies import allow
from support.blackbox import wait_for
from support.console.console_items import signed_in, stored
from support.console.console_tables import HOSTILE, page_of

TABLE = {"name": "ConsoleBoats", "partition": "pk"}


def test_an_import_keeps_the_good_rows_and_says_where_the_wrong_ones_are(
    visitor, server_folder, connection
):
    (bucket := server_folder / "data/buckets/console-harbour").mkdir(parents=True)
    (bucket / f"{HOSTILE}.gz").write_bytes(gzip.compress(b"Lena:7\n:12\n"))
    (bucket / "other.gz").write_bytes(gzip.compress(b"Ole:1\n"))
    csv = {"format": "CSV", "compression": "GZIP", "delimiter": ":", "header": "pk, berth"}

    here = visitor.post("/imports/new", source=f"s3://{bucket.name}/{HOSTILE}", **csv, **TABLE)

    wait_for(lambda: "FAILED" in page_of(visitor, here.location).text or None, "the import's end")
    shown = page_of(visitor, page_of(visitor, "/imports").link(TABLE["name"]))
    assert "Items imported 1 Errors 1" in shown.text and "import-errors/" in shown.text
    assert stored(connection, TABLE["name"]) == [{"pk": {"S": "Lena"}, "berth": {"S": "7"}}]
    connection.call("DeleteTable", {"TableName": TABLE["name"]})


def test_a_policy_s_refusal_is_shown(console, url):
    user = signed_in(console.url, url, "no-importer", allow(["dynamodb:ListTables"]))

    assert "dynamodb:ListImports" in page_of(user, "/imports").text
    assert "dynamodb:ImportTable" in user.post("/imports/new", source="bucket", **TABLE).text
