"""When restores and imports go by table files, and what they leave."""

from __future__ import annotations

import asyncio
from functools import partial

import orjson

from stator_core.engine.partitions.state import place_key
from stator_core.engine.placement import first_partitions
from stator_core.model.formats import item_format
from stator_node.engine.ingestion import file_maker, file_receiver, file_sinks, spilled_items
from stator_node.engine.storage.staged_files.staging import MemoryStaging
from stator_node.features.backups.archive.reading import state
from stator_node.features.backups.jobs.transfer import import_run
from support.backups.ingesting import FEW, PLAIN, filling
from support.backups.restoring import LATEST
from support.migration import index_violations
from support.one_node import item, key, table_body
from support.table_bodies import create_body


async def with_changes_after_the_base(fill):
    await fill.call("DeleteItem", TableName="Music", Key=key("00"))
    new = [item("01", b=77), *(item(f"1{number}") for number in range(10))]
    await fill.call(
        "BatchWriteItem", RequestItems={"Music": [{"PutRequest": {"Item": each}} for each in new]}
    )
    await asyncio.sleep(10)
    fill.patch.setattr(state, "CHANGES_BYTES", 1)
    await fill.restored([new[0], *FEW[2:], *new[1:]])
    assert not fill.count["write"]


async def an_import_with_repeated_keys(fill):
    rows = [b"%02d,1,%d\n" % (number * 7 % 20, number) for number in range(60)]
    fill.bucket.objects["a.csv"] = b"pk,sk,n\n" + b"".join([*rows[:30], b"wrong,,,\n", *rows[30:]])
    fill.patch.setattr(import_run, "FILE_BYTES_MIN", 1)
    fill.patch.setattr(import_run, "SHARE_BYTES", 200)
    fill.patch.setattr(file_sinks, "RUN_BYTES", 600)
    fill.patch.setattr(spilled_items, "HELD_BYTES", 300)
    fill.patch.setattr(first_partitions, "WRITER_BYTES", 200)
    source = {"ClientToken": "t", "S3BucketSource": {"S3Bucket": "files"}, "InputFormat": "CSV"}
    begun = await fill.call("ImportTable", **source, TableCreationParameters=table_body("Rows"))
    last = {number * 7 % 20: number for number in range(60)}

    await fill.check([item(f"{pk:02}", n=str(last[pk])) for pk in range(20)], "Rows")
    arn = begun["ImportTableDescription"]["ImportArn"]
    (ended,) = (await fill.call("DescribeImport", ImportArn=arn)).values()
    assert (ended["ImportedItemCount"], ended["ErrorCount"]) == (60, 1)
    assert fill.count["make"] > 6 and not fill.count["write"]


test_a_pool_restores_changes_over_the_base = filling()(with_changes_after_the_base)
test_one_process_restores_changes_over_the_base = filling(0)(with_changes_after_the_base)
test_a_pool_imports_the_last_row_of_each_key = filling()(an_import_with_repeated_keys)
test_one_process_imports_the_last_row_of_each_key = filling(0)(an_import_with_repeated_keys)


@filling()
async def test_each_file_is_made_once_and_later_writes_are_newer(fill):
    fill.around(file_receiver.FileReceiver, "_add")
    await fill.restored()
    assert fill.count == {"make": len(FEW), "ingest": 3 * len(FEW)}  # No run was copied.

    before = dict(fill.stored(store := fill.pods[0].store))
    await fill.call("PutItem", TableName="Copy", Item=FEW[0] | {"new": {"N": "1"}})
    await asyncio.sleep(1)
    (new,) = (value for key, value in fill.stored(store) if before[key] != value)
    assert item_format.version_of(new) > max(map(item_format.version_of, before.values()))


@filling()
async def test_a_small_table_goes_through_the_log(fill):
    fill.patch.setattr(file_sinks, "TABLE_BYTES_MIN", 10_000)
    await fill.restored()
    await fill.restore("Indexed", **LATEST)
    await fill.check_copy("Indexed", FEW)
    assert not fill.count["make"]


async def cancelled(fill):
    async def cancel(_files):
        await fill.call("StatorCancelRestore", TableName="Copy")
        await asyncio.sleep(0.5)

    fill.around(file_maker.FileMaker, "make", after=cancel)
    await fill.restore(**LATEST, **PLAIN)
    identifier = fill.tables["Copy"].identifier
    assert (await fill.ended())["Status"] == "FAILED"
    await fill.until(lambda: not fill.files_left())
    await asyncio.sleep(2)
    for store in [pod.store for pod in fill.pods] or [fill.process.store]:
        assert not [*store.cursor("items", *(place_key(identifier, at) for at in (0, 2**64)))]


test_a_pool_keeps_nothing_of_a_cancelled_restore = filling()(cancelled)
test_one_process_keeps_nothing_of_a_cancelled_restore = filling(0)(cancelled)


@filling(0)
async def test_one_process_goes_on_after_a_crash_amid_a_file(fill):
    stands = asyncio.Event()

    async def stand(_staging):
        stands.set()
        await asyncio.sleep(100)

    fill.around(MemoryStaging, "ingest", after=stand)
    await fill.restore(**LATEST, **PLAIN)
    await stands.wait()
    newest = max(item_format.version_of(value)[0] for _, value in fill.stored(fill.process.store))
    await fill.restart()
    assert fill.process.commit.stamps.last >= newest

    await fill.check()
    assert fill.count["ingest"] == len(FEW) + 1


async def an_import_with_items_that_violate_an_index(fill, file_bytes_min):
    violating = index_violations.ITEMS
    fill.bucket.objects["a"] = b"\n".join(orjson.dumps({"Item": each}) for each in violating)
    fill.patch.setattr(import_run, "FILE_BYTES_MIN", file_bytes_min)
    await fill.call(
        "ImportTable",
        ClientToken="t",
        S3BucketSource={"S3Bucket": "files"},
        InputFormat="DYNAMODB_JSON",
        TableCreationParameters=index_violations.with_index(create_body(TableName="Rows")),
    )

    await fill.check(violating, "Rows")
    indexed = await fill.call("Scan", TableName="Rows", IndexName="by-pier")
    assert indexed["Items"] == violating[:1]
    assert bool(fill.count["write"]) == (file_bytes_min > 1)


_large = partial(an_import_with_items_that_violate_an_index, file_bytes_min=1)
_small = partial(an_import_with_items_that_violate_an_index, file_bytes_min=1 << 20)
test_a_pool_keeps_index_violations_of_a_large_import = filling()(_large)
test_one_process_keeps_index_violations_of_a_small_import = filling(0)(_small)
