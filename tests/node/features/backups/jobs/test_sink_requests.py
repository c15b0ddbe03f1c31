"""A partition takes a job's batch only while its table is filled, and if it holds all of it."""

from dataclasses import replace

import orjson

from stator_core.engine.ingestion import item_batches
from stator_core.model.tables.table import Fill
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.transport.frame_format import Status
from support.engine.lone_pod import HALF, HIGH, LOW, TABLE, on_lone_pod, stored_key


def load(pod, *names):
    items = [(stored_key(name), orjson.dumps({"pk": {"S": name}}), 0) for name in names]
    return pod.ask(OperationCode.LOAD, item_batches.encode(items))


def set_fill(pod, **members):
    pod.hosted.state = replace(pod.hosted.state, table=replace(TABLE, fill=Fill(**members)))


@on_lone_pod
async def test_a_late_copy_of_a_batch_does_not_overwrite_a_clients_item(pod):
    set_fill(pod)
    assert (await load(pod, LOW)).status is Status.RESULT
    set_fill(pod, is_done=True)
    await pod.put(Item={"pk": {"S": LOW}, "by": {"S": "client"}})

    assert b"not being filled" in (await load(pod, LOW)).body
    assert b"client" in pod.store.get(stored_key(LOW))


@on_lone_pod
async def test_nothing_is_written_of_a_batch_that_a_split_has_divided(pod):
    await pod.split()
    set_fill(pod)

    assert (await load(pod, LOW, HIGH)).status is Status.REDIRECT
    assert pod.store.get(stored_key(LOW)) is None


@on_lone_pod
async def test_it_is_indexed_up_to_its_own_end_and_not_while_indexes_are_deferred(pod):
    await pod.split()
    for defers, answer in ((True, b""), (False, b"%x" % HALF)):
        set_fill(pod, defers_indexes=defers)
        assert await pod.ask(OperationCode.IS_INDEXED, b"0") == (Status.RESULT, answer)
    assert (await pod.ask(OperationCode.IS_INDEXED, b"%x" % HALF)).status is Status.REDIRECT
