"""A bulk put through boto3, on a server with encryption, an audit and a cache.

The test looks into the server's folder, so it starts its own also where `--url` names one.
"""

import gzip
import secrets
import time
from contextlib import ExitStack, closing

import pytest

from support import blackbox
from support.blackbox import boto3_client, wait_for, wait_until_active
from support.bulk_putting import IS_NEW, TABLE, boat, counts, lines, request
from support.encrypted_stores import files_showing
from support.vectors import keys_of, search, vector, vector_index

pytestmark = pytest.mark.long

VALUE, PREFIX = "Vq7xLm2KpZ9w", "Px3nRt8YcB4j"


@pytest.mark.parametrize("zones", ["1", "3"])
def test_all_that_follows_a_put_item_follows_a_bulk_put(tmp_path, zones):
    (key := tmp_path / "key").write_text(secrets.token_hex(32))
    options = f"--encryption-key={key}", "--ttl-round-seconds=0.1", "--cache-port=0"
    server = blackbox.Stator(tmp_path, "--zones", zones, "--audit=table:audit", *options)
    with ExitStack() as stack:
        stack.callback(server.start().stop)
        client = stack.enter_context(closing(boto3_client(server.url)))
        cached = stack.enter_context(closing(boto3_client(server.cache_url)))
        client.create_table(**TABLE, VectorIndexes=[vector_index()])
        wait_until_active(client, "boats")
        on, expiry = {"TableName": "boats"}, {"Enabled": True, "AttributeName": "ends"}
        client.update_time_to_live(**on, TimeToLiveSpecification=expiry)
        recovery = {"PointInTimeRecoveryEnabled": True}
        client.update_continuous_backups(**on, PointInTimeRecoverySpecification=recovery)
        client.put_item(**on, Item=boat("cached"))
        assert cached.get_item(**on, Key=boat("cached"))["Item"] == boat("cached")
        new = boat("cached", port="Kiel", text=VALUE) | {"v": vector(1, 2, 3)}
        found = lambda: keys_of(client.search_vectors(**on, **search(1, 2, 3)))
        assert found() == []
        records = lines(
            {"Item": new},
            {"Item": boat("cached", text=VALUE), **IS_NEW},
            {"Item": boat("over") | {"ends": {"N": str(int(time.time()) - 1)}}, **IS_NEW},
        )
        (bucket := tmp_path / "data" / "buckets" / "files").mkdir(parents=True)
        (bucket / PREFIX).write_bytes(records)

        begun = client.start_bulk_put_items(**request({"S3KeyPrefix": PREFIX}))
        arn = {"BulkOperationArn": begun["BulkOperationDescription"]["BulkOperationArn"]}
        shown = lambda: client.describe_bulk_operation(**arn)["BulkOperationDescription"]
        wait_for(lambda: shown().get("EndTime"), "the end")

        assert counts(shown()) == ("COMPLETED", 3, 0)
        (summary,) = client.list_bulk_operations()["BulkOperationsSummaryList"]
        assert summary.items() <= shown().items()
        (failed,) = bucket.glob("out/*/*/*/output/condition-check-failures/*")
        assert gzip.decompress(failed.read_bytes()).count(VALUE.encode()) == 2
        items = lambda **of: client.scan(**on | of)["Items"]
        wait_for(lambda: items() == items(IndexName="by-port") == [new] or None, "expiry and index")
        wait_for(lambda: cached.get_item(**on, Key=boat("cached"))["Item"] == new or None, "cache")
        wait_for(lambda: found() == ["cached"] or None, "the vector index")
        backup = client.create_backup(**on, BackupName="after")["BackupDetails"]["BackupArn"]
        wait_for(lambda: "AVAILABLE" in str(client.describe_backup(BackupArn=backup)) or None, "it")
        client.restore_table_from_backup(BackupArn=backup, TargetTableName="again")
        wait_until_active(client, "again")
        assert items(TableName="again", ConsistentRead=True) == [new]
        wanted = "StartBulkPutItems", PREFIX, arn["BulkOperationArn"]
        is_audited = lambda record: all(each in str(record) for each in wanted)
        wait_for(lambda: any(map(is_audited, items(TableName="audit"))) or None, "the audit")
        assert all("buckets" in each for each in files_showing(tmp_path / "data", VALUE, PREFIX))
