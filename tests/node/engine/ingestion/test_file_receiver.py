"""Which table files a node makes, fetches or refuses."""

from __future__ import annotations

import asyncio

import orjson

from stator_core.engine.placement import first_partitions
from stator_core.model.formats.entry_format import EntryKind
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.ingestion import file_maker, file_receiver, file_sinks
from support.backups.ingesting import FEW, filling


@filling()
async def test_a_node_that_encrypts_makes_its_own_files(fill):
    fill.pods[1].node.walker.staging.is_sealed = True
    await fill.restored()
    assert fill.count == {"make": 2 * len(FEW), "ingest": 3 * len(FEW)}


def seal(fill, *names):
    for pod, name in zip(fill.pods, names, strict=True):
        pod.node.walker.staging.is_sealed, pod.node.walker.staging.name_if_sealed = True, name


@filling()
async def test_nodes_with_one_secret_share_their_files(fill):
    seal(fill, "one", "one", "one")
    await fill.restored()
    assert fill.count == {"make": len(FEW), "ingest": 3 * len(FEW)}


@filling()
async def test_a_node_whose_secret_has_changed_takes_no_file_of_the_old_one(fill):
    async def change(_staged):
        seal(fill, "one", "two", "three")

    seal(fill, "one", "one", "one")
    fill.around(file_sinks._Staging, "_build", after=change)
    await fill.restored()
    assert "its files are sealed otherwise" in fill.caplog.text and fill.count["write"] == 1


@filling()
async def test_a_byte_that_flips_on_the_way_is_not_stored(fill):
    add, flips = file_receiver.FileReceiver._add, [1]

    def flipped(own, transfer, message):
        content = bytes([message.content[0] ^ (flips.pop() if flips else 0)]) + message.content[1:]
        return add(own, transfer, message._replace(content=content))

    for pod in fill.pods:
        pod.node.walker.staging.is_sealed = True  # So runs travel, and not files.
    fill.patch.setattr(file_receiver.FileReceiver, "_add", flipped)
    await fill.restored()
    assert "are not those that were sent" in fill.caplog.text and fill.count["write"] == 1


@filling()
async def test_a_table_that_serves_takes_no_file(fill):
    await fill.restored()
    number = next(n for n, it in fill.pods[0].partitions.items() if it.state.table.name == "Copy")
    leader = fill.process.leader(number)

    answer = await fill.process.ask(leader.node_id, number, OperationCode.RUN_TICKET, b"0")
    assert b"not being filled" in answer.body
    late = {"version": 1, "term": 1, "number": 1, "open_from": 2, "range_epoch": 1}
    leader.partitions[number].propose_change(EntryKind.INGEST, orjson.dumps(late))
    await fill.check()


@filling()
async def test_a_node_takes_one_run_at_a_time_and_none_while_it_compacts(fill):
    async def look(files):
        staged = [pod.node.requests._handlers[OperationCode.RUN_STAGE] for pod in fill.pods]
        assert max(len(each.__self__._transfers) for each in staged) == 1
        assert asyncio.get_running_loop().time() > until

    until = asyncio.get_running_loop().time() + 5
    fill.pods[2].node.walker.staging.is_behind = lambda: asyncio.get_running_loop().time() < until
    fill.patch.setattr(file_receiver, "TRANSFERS_MAX", 1)
    fill.patch.setattr(first_partitions, "WRITER_ITEMS", 2)
    fill.around(file_maker.FileMaker, "make", before=look, at=1)
    await fill.restored()
    assert not fill.count["write"]
