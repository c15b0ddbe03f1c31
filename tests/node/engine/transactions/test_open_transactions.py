"""A leader ends its stream only after the locks that it had when it was first asked to."""

import asyncio

import pytest

from stator_core.model.formats.transaction_format import (
    LOCK,
    Decision,
    decision_write,
    lock_write,
    removal,
)
from stator_core.model.tables import table
from stator_core.model.tables.deleted import table_purged
from stator_core.model.tables.table import StreamSpecification
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.transactions import open_transactions
from stator_node.interfaces import StorageFailed
from stator_node.pending import as_pending
from support.deleted_tables.kept_tables import deleting, kept
from support.engine.held_commit import lock_on
from support.engine.lone_pod import HIGH, LOW, TABLE, on_lone_pod, settled, stored_key

STREAMING = TABLE.changed(
    stream=StreamSpecification(True, "NEW_IMAGE"), latest_stream_label="2027-01-15T08:00:00.000"
)
DISABLED = STREAMING.changed(stream=None)


async def is_described(pod, description):
    body = {"table": table.to_json(description) | {"revision": pod.hosted.state.table.revision + 1}}
    pod.ask(OperationCode.DESCRIBE, body)
    await settled()
    return pod.hosted.state.table == description


async def commit(pod, write):
    await pod.hosted.commit.answer_after(pod.hosted.commit.stage_together([write]), b"")


async def lock(pod, name):
    """Lock an item for a transaction whose primary does not answer."""
    pod.node.items._lock_resolver.settle = lambda *_, **__: as_pending(False)
    await commit(pod, lock_write(lock_on(stored_key(name), pod.host.stamps.next(0))))


@pytest.mark.parametrize(
    "ending",
    [
        DISABLED,
        STREAMING.changed(latest_stream_label="2027-01-15T09:00:00.000"),
    ],
    ids=["disabled", "replaced"],
)
@on_lone_pod
async def test_a_stream_ends_after_earlier_locks_and_despite_later_ones(pod, ending):
    assert await is_described(pod, STREAMING)
    await lock(pod, LOW)
    assert not await is_described(pod, ending)

    await lock(pod, HIGH)
    assert not await is_described(pod, ending)
    await commit(pod, removal(LOCK + stored_key(LOW)))
    assert await is_described(pod, ending)


@on_lone_pod
async def test_locks_delay_no_description_that_ends_no_stream(pod):
    await lock(pod, LOW)

    assert await is_described(pod, STREAMING)
    assert await is_described(pod, STREAMING.changed(deletion_protection=True))
    assert await is_described(pod, deleting(STREAMING))


@on_lone_pod
async def test_a_lock_that_does_not_end_delays_a_stream_only_for_a_while(pod, monkeypatch, caplog):
    monkeypatch.setattr(open_transactions, "WAIT_SECONDS_MAX", 0.5)
    assert await is_described(pod, STREAMING)
    await lock(pod, LOW)
    assert not await is_described(pod, DISABLED)

    await asyncio.sleep(0.5)
    assert await is_described(pod, DISABLED)
    assert "ends without a transaction" in caplog.text


@pytest.mark.parametrize("description", [TABLE, STREAMING], ids=["plain", "with a stream"])
@on_lone_pod
async def test_a_partition_gives_its_word_only_without_locks(pod, description, monkeypatch):
    monkeypatch.setattr(open_transactions, "WAIT_SECONDS_MAX", 0)
    assert await is_described(pod, description)
    await lock(pod, LOW)
    assert not await is_described(pod, kept(description))

    await commit(pod, removal(LOCK + stored_key(LOW)))
    assert await is_described(pod, kept(description))


@on_lone_pod
async def test_a_persons_purge_waits_for_no_lock(pod):
    await lock(pod, LOW)

    assert await is_described(pod, table_purged(kept(TABLE)))


@on_lone_pod
async def test_a_lock_that_cannot_be_read_counts_as_an_earlier_one(pod):
    def fail(_key):
        raise StorageFailed("the disk does not answer")

    assert await is_described(pod, STREAMING)
    await lock(pod, LOW)
    pod.hosted.commit.applied_record = fail

    assert not await is_described(pod, DISABLED)


@on_lone_pod
async def test_the_end_of_each_stream_waits_for_its_own_earlier_locks(pod):
    for label in ("2027-01-15T08:00:00.000", "2027-01-15T09:00:00.000"):
        assert await is_described(pod, streaming := STREAMING.changed(latest_stream_label=label))
        stamp = pod.host.stamps.next(0)
        await commit(pod, lock_write(lock_on(stored_key(LOW), stamp)))
        pod.hosted.commit.open.locks[stored_key(HIGH)] = False  # It is in flight.
        assert not await is_described(pod, streaming.changed(stream=None))
        await commit(pod, removal(LOCK + stored_key(LOW)))
        assert await is_described(pod, streaming.changed(stream=None))


@on_lone_pod
async def test_a_partition_gives_its_word_only_without_decisions(pod):
    anchor = (9).to_bytes(4) + bytes(8)  # of a table that does not answer
    await commit(pod, decision_write(stored_key(LOW)[:12], Decision(bytes(16), 5, [anchor])))

    assert not await is_described(pod, kept(TABLE))
