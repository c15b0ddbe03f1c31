"""Exports and imports through boto3, with the buckets that `stator local` has by default.

AWS: Developer Guide, "DynamoDB data export to Amazon S3" and "DynamoDB data import from Amazon S3".
The tests look into the server's folder, so they start their own also where `--url` names one.
"""

import datetime as dt
import gzip
import json
from contextlib import closing

import pytest
import zstandard

from support import blackbox
from support.backups.file_rows import BOATS, EVERY_TYPE, boat

ITEMS = [EVERY_TYPE, *(boat(f"boat {number:02}", number) for number in range(20))]


@pytest.fixture(scope="module", params=["1", pytest.param("3", marks=pytest.mark.long)])
def started(request, tmp_path_factory):
    folder = tmp_path_factory.mktemp("stator")
    server = blackbox.Stator(folder, "--test-clock", "--zones", request.param).start()
    yield server, folder
    server.stop()


@pytest.fixture(scope="module")
def client(started):
    with closing(blackbox.boto3_client(started[0].url)) as made:
        yield made


@pytest.fixture(scope="module")
def connection(started):
    with closing(blackbox.Connection(started[0].url)) as made:
        yield made


@pytest.fixture(scope="module")
def bucket(started):
    (folder := started[1] / "data" / "buckets" / "harbour").mkdir(parents=True)
    return folder


@pytest.fixture(scope="module")
def arn(client, connection, bucket):
    """Of a table with some items in the archive's base, and some in its changes."""
    created = client.create_table(**BOATS)
    blackbox.wait_until_active(client, "boats")
    for number, item in enumerate(ITEMS):
        assert connection.call("PutItem", {"TableName": "boats", "Item": item}).status == 200
        if number == 10:
            on = {"PointInTimeRecoveryEnabled": True}
            client.update_continuous_backups(TableName="boats", PointInTimeRecoverySpecification=on)
    return created["TableDescription"]["TableArn"]


def ended(describe):
    return blackbox.wait_for(lambda: shown if "EndTime" in (shown := describe()) else None, "end")


def exported(client, arn, **members):
    answer = client.export_table_to_point_in_time(TableArn=arn, **{"S3Bucket": "harbour"} | members)
    begun = answer["ExportDescription"]
    assert begun["ExportStatus"] == "IN_PROGRESS"
    return ended(lambda: client.describe_export(ExportArn=begun["ExportArn"])["ExportDescription"])


def imported(client, name, prefix, input_format, compression="NONE", bucket="harbour"):
    arn = client.import_table(
        S3BucketSource={"S3Bucket": bucket, "S3KeyPrefix": prefix},
        InputFormat=input_format,
        InputCompressionType=compression,
        TableCreationParameters=BOATS | {"TableName": name},
    )["ImportTableDescription"]["ImportArn"]
    return ended(lambda: client.describe_import(ImportArn=arn)["ImportTableDescription"])


def scanned(connection, name, **members):
    items = connection.call("Scan", {"TableName": name, **members}).body["Items"]
    return sorted(items, key=lambda item: item["name"]["S"])


def data_files(bucket, export):
    summary = json.loads((bucket / export["ExportManifest"]).read_text())
    lines = (bucket / summary["manifestFilesS3Key"]).read_text().splitlines()
    return [bucket / json.loads(line)["dataFileS3Key"] for line in lines]


@pytest.mark.parametrize("form", ["DYNAMODB_JSON", "ION"])
def test_an_export_imported_again_gives_the_same_items(client, connection, arn, form):
    export = exported(client, arn, ExportFormat=form, S3Prefix="the night's é #1 [50%]/")
    data = export["ExportManifest"].replace("manifest-summary.json", "data/")
    done = imported(client, form, data, form, "GZIP")

    assert (export["ExportStatus"], done["ImportStatus"]) == ("COMPLETED", "COMPLETED")
    assert export["ItemCount"] == done["ImportedItemCount"] == len(ITEMS)
    assert export["ExportTime"] == export["StartTime"] and "ExportType" not in export
    assert scanned(connection, form) == scanned(connection, form, IndexName="by-berth") == ITEMS
    assert client.describe_table(TableName=form)["Table"]["TableId"] == done["TableId"]
    assert client.list_imports()["ImportSummaryList"][0]["ImportArn"] == done["ImportArn"]
    assert client.list_exports(TableArn=arn)["ExportSummaries"][0] == {
        "ExportArn": export["ExportArn"],
        "ExportStatus": "COMPLETED",
        "ExportType": "FULL_EXPORT",
    }


@pytest.mark.long
def test_duckdb_reads_an_export(client, bucket, arn):
    import duckdb

    files = list(map(str, data_files(bucket, exported(client, arn))))
    with duckdb.connect(config={"autoinstall_known_extensions": False}) as database:
        query = "SELECT Item.name.S, Item.berth.N FROM read_json(?) ORDER BY 1"
        rows = database.execute(query, [files]).fetchall()

    assert rows == [(item["name"]["S"], item["berth"]["N"]) for item in ITEMS]


def test_an_export_in_the_shape_of_aws_is_imported(client, connection, bucket):
    root = "aws/AWSDynamoDB/01796117400250-5c1d90ae"
    (bucket / root / "data").mkdir(parents=True)
    (bucket / root / "_started").touch()
    (bucket / root / "manifest-summary.json").write_text('{"version":"2020-06-30"}')
    for letter, items in zip("abc", (ITEMS[:5], [], ITEMS[5:]), strict=True):
        text = "".join(json.dumps({"Item": item}) + "\n" for item in items)
        (bucket / root / f"data/{letter * 26}.json.gz").write_bytes(gzip.compress(text.encode()))

    assert imported(client, "aws", f"{root}/data/", "DYNAMODB_JSON", "GZIP")["ErrorCount"] == 0
    assert scanned(connection, "aws") == ITEMS
    assert imported(client, "root", root, "DYNAMODB_JSON", "GZIP")["ImportStatus"] == "FAILED"


def test_a_wrong_row_fails_the_import_is_logged_and_leaves_the_others(client, connection, bucket):
    text = "Boats\r\nname;berth\r\nMöwe;12\r\n;3\r\nPip;\r\nPip;\r\n"
    (bucket / "list é #1.zst").write_bytes(zstandard.compress(text.encode("utf-16")))

    done = imported(client, "listed", "list", "CSV", "ZSTD")

    assert (done["ImportStatus"], done["FailureCode"]) == ("FAILED", "ItemValidationError")
    counts = ("ProcessedItemCount", "ImportedItemCount", "ErrorCount", "ProcessedSizeBytes")
    assert [done[name] for name in counts] == [4, 3, 1, len(text.encode("utf-16"))]
    assert scanned(connection, "listed") == [boat("Möwe", 12), boat("Pip")]
    (log,) = (bucket / "AWSDynamoDB/import-errors" / done["ImportArn"].split("/")[-1]).iterdir()
    assert json.loads(log.read_text()) == {
        "itemS3Pointer": {"bucket": "harbour", "key": "list é #1.zst", "itemIndex": 1, "line": 4},
        "importArn": done["ImportArn"],
        "errorMessages": [
            "One or more parameter values were invalid: Missing the key name in the item"
        ],
    }


def test_a_missing_bucket_is_told_later_and_leaves_no_table(client, arn):
    for done in (
        exported(client, arn, S3Bucket="absent"),
        imported(client, "none", "", "CSV", bucket="absent"),
    ):
        assert done["FailureCode"] == "S3NoSuchBucket"
        assert done["FailureMessage"].startswith("The specified bucket does not exist (Service: ")
    assert "none" not in client.list_tables()["TableNames"]


@pytest.mark.parametrize("prefix", ["../out/", "x" * 300 + "/", "file/a/"], ids=lambda p: p[:7])
def test_a_prefix_that_a_folder_cannot_have_ends_the_job(client, arn, bucket, prefix):
    (bucket / "file").touch()

    assert exported(client, arn, S3Prefix=prefix)["FailureCode"] == "S3AccessDenied"
    assert imported(client, "none", prefix, "CSV")["FailureCode"] == "S3AccessDenied"


def test_errors_have_their_types(client, arn):
    errors, unknown = client.exceptions, "01796117400250-5c1d90ae"
    with pytest.raises(errors.TableNotFoundException, match=f"Table not found: {arn}2"):
        exported(client, arn + "2")
    with pytest.raises(errors.InvalidExportTimeException):
        exported(client, arn, ExportTime=1)
    with pytest.raises(errors.ResourceInUseException, match="Table already exists: boats"):
        imported(client, "boats", "", "CSV")
    with pytest.raises(errors.ExportNotFoundException, match="Export not found: " * 2):
        client.describe_export(ExportArn=f"{arn}/export/{unknown}")
    with pytest.raises(errors.ImportNotFoundException, match="doesn't exist"):
        client.describe_import(ImportArn=f"{arn}/import/{unknown}")


def test_an_incremental_export_has_the_changes_of_its_time(client, connection, bucket, arn):
    def advance(seconds):
        body = json.dumps({"advance_seconds": seconds}).encode()
        return connection.send("POST", "/_stator/clock", body, {}).body["now"]

    start = advance(5) - 1
    client.put_item(TableName="boats", Item=boat("Pip"))
    times = {"ExportFromTime": start, "ExportToTime": advance(905) - 1}
    period = {name: dt.datetime.fromtimestamp(time, dt.UTC) for name, time in times.items()}
    client.delete_item(TableName="boats", Key=boat("Pip"))

    export = exported(
        client, arn, ExportType="INCREMENTAL_EXPORT", IncrementalExportSpecification=period
    )

    (file,) = data_files(bucket, export)
    assert file.parent == bucket / "AWSDynamoDB" / "data"
    assert json.loads(gzip.decompress(file.read_bytes()))["NewImage"] == boat("Pip")
