"""`make bench-bulk-put`: a bulk put beside BatchWriteItem, and whether it keeps to its rate.

PYTHONPATH=benchmarks python -m features.bulk_put [--quick]
"""

from __future__ import annotations

import argparse
import tempfile
import time
from pathlib import Path

import orjson

from features.backups import BUCKET, bucket_folder, sized
from harness.calls import Json, call, send, until
from harness.clusters import stator_single, stator_zones
from harness.servers import SIGNER, Server
from harness.workloads import batches, create_table
from pages.performance_page import table

ITEM_BYTES = 1000  # as DynamoDB JSON: one write unit
FILES = 8
RATE = 4096
RATE_SECONDS = 5
IS_NEW = {"ConditionExpression": "attribute_not_exists(id)"}


def main() -> None:
    parser = argparse.ArgumentParser(description="A bulk put beside BatchWriteItem")
    parser.add_argument("--quick", action="store_true", help="small and short")
    count = 20_000 if parser.parse_args().quick else 100_000
    items = [sized(number, ITEM_BYTES) for number in range(count)]
    rates = []
    with tempfile.TemporaryDirectory(prefix="stator-bench-") as parent:
        for server in (stator_single(), stator_zones()):
            try:
                server.start(Path(parent))
                rates.append(measure(server, items))
            finally:
                server.stop()
    rows = (
        [
            name,
            *(f"{each[name]:,.0f} ({each[name] / each['BatchWriteItem']:.2f})" for each in rates),
        ]
        for name in rates[0]
    )
    lines = [
        f"Items a second, and beside BatchWriteItem from 16 clients. {count:,} items of one write",
        f"unit go into an empty table, from {FILES} plain files. Under the rate they are as many",
        f"as it allows in {RATE_SECONDS} s. Each record also stores a memo.",
        *table(("", "one process", "three zones"), rows),
    ]
    print(*lines, sep="\n")


def measure(server: Server, items: list[Json]) -> dict[str, float]:
    create_table(server.port, SIGNER, "batches")
    requests = [SIGNER.request(*each) for each in batches("batches", iter(items))]
    began = time.perf_counter()
    send(server, requests, clients=16)
    rates = {"BatchWriteItem": len(items) / (time.perf_counter() - began)}
    rates["bulk put"] = put(server, "plain", [{"Item": each} for each in items])
    records = [{"Item": each, **IS_NEW} for each in items]
    rates["with a condition"] = put(server, "conditions", records)
    some = [{"Item": each} for each in items[: RATE * RATE_SECONDS]]
    rates[f"with `MaxWriteRequestUnits` {RATE:,}"] = put(
        server, "limited", some, MaxWriteRequestUnits=RATE
    )
    return rates


def put(server: Server, name: str, records: list[Json], **more: int) -> float:
    """Records a second, into a new table of this name."""
    create_table(server.port, SIGNER, name)
    (folder := bucket_folder(server) / name).mkdir(parents=True)
    for number in range(FILES):
        (folder / str(number)).write_bytes(b"\n".join(map(orjson.dumps, records[number::FILES])))
    source = {"S3Bucket": BUCKET, "S3KeyPrefix": f"{name}/", "InputFormat": "DYNAMODB_JSON"}
    output = {"S3Bucket": BUCKET, "OutputType": ["ERROR", "CONDITION_CHECK_FAILURE"]}
    places = {"InputS3Configuration": source, "OutputS3Configuration": output}
    begun = call(server, "StartBulkPutItems", TableName=name, **places, **more)
    arn = begun["BulkOperationDescription"]["BulkOperationArn"]

    def look() -> Json:
        answer = call(server, "DescribeBulkOperation", BulkOperationArn=arn)
        return dict(answer["BulkOperationDescription"])

    ended = until(look, "BulkOperationStatus", "COMPLETED")
    assert ended["ProcessedItemCount"] == len(records), ended
    return float(len(records) / (ended["EndTime"] - ended["StartTime"]))


if __name__ == "__main__":
    main()
