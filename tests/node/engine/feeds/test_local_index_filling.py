"""A large restore gets its local index entries after its items, through a change of leader."""

from __future__ import annotations

import asyncio

from stator_core.engine.ingestion import index_files, item_batches
from stator_core.engine.partitions.state import place_key
from stator_core.model.formats.item_format import HEADER_BYTES
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.feeds import index_feeder
from stator_node.engine.feeds.local_index_filling import LocalIndexFilling
from stator_node.engine.feeds.portions import Limit
from stator_node.engine.ingestion import file_sinks
from support.backups.ingesting import FEW, filling
from support.backups.restoring import LATEST
from support.one_node import item


@filling()
async def test_a_table_with_indexes_gets_its_items_by_files_and_then_its_entries(fill):
    async def change_leader(filling):
        number = filling.source.partition_id
        filling.save_cursor()
        await asyncio.sleep(0.1)
        batch = item_batches.encode([(place_key(0, 0), b"{}", 0)])
        late = await fill.process.ask(
            (pod := fill.process.leader(number)).node_id, number, OperationCode.LOAD, batch
        )
        refusals.append(late.body)
        pod.partitions[number].hand_over(lambda _: True)
        await asyncio.sleep(0.2)

    def local_records(name):
        bounds = (place_key(fill.tables[name].identifier, at) for at in (0, 2**64))
        found = fill.pods[0].store.cursor("indexes", *bounds)
        return sorted(value if len(value) == 8 else value[HEADER_BYTES:] for _, value in found)

    refusals, together = [], [item("00", f"2{n}", b=n) for n in range(8)]
    for each in together:
        await fill.call("PutItem", TableName="Music", Item=each)
    await asyncio.sleep(10)
    fill.patch.setattr(LocalIndexFilling, "limit", Limit(1))
    fill.patch.setattr(index_feeder.IndexConsumer, "limit", Limit(1))
    fill.patch.setattr(index_files, "SAMPLE_BYTES", 1)
    fill.patch.setattr(index_files, "REST_BYTES_MIN", 1)
    fill.around(LocalIndexFilling, "take_items", before=change_leader, at=9)  # within "00"
    fill.around(file_sinks.ClusterFileSink, "write_entries")
    await fill.restore(**LATEST)
    await fill.check_copy("Copy", [FEW[0], *together, *FEW[1:]])
    assert fill.count["write_entries"] and not fill.count["write"]
    assert local_records("Copy") == local_records("Music")
    assert b"has got all its items" in refusals[0]
