"""Both batch writers lose nothing silently. test_batches.py has the rules of their batches."""

from __future__ import annotations

import asyncio
import contextlib
import contextvars
import subprocess
import sys
import threading

import pytest

from stator_core import errors
from stator_node.client import (
    BatchWriteFailed,
    BatchWriter,
    BlockingBatchWriter,
    NotInContract,
    from_item,
)


class Store:
    """Leaves the last of several writes unprocessed, and refuses a batch of only the key "bad"."""

    def __init__(self):
        self.written = []

    def call(self, name, members, timeout_seconds):
        if name == "DescribeTable":
            return {"Table": {"KeySchema": [{"AttributeName": "k"}]}}
        requests = members["RequestItems"]["t"]
        rest = requests[1:][-1:]
        for request in requests[: len(requests) - len(rest)]:
            [(action, held)] = request.items()
            item = from_item(*held.values())
            if item["k"] == "bad":
                raise errors.ValidationException("bad")
            self.written.append((action.removesuffix("Request").lower(), item))
        return {"UnprocessedItems": {"t": rest} if rest else {}}

    async def awaited(self, *arguments):
        await asyncio.sleep(0)
        return self.call(*arguments)


def write_async(store, writes):
    async def run():
        async with BatchWriter(store.awaited, "t", None, is_plain=True) as writer:
            for action, item in writes:
                await getattr(writer, action)(item)

    asyncio.run(run())


def write_blocking(store, writes):
    with BlockingBatchWriter(store.call, "t", None, is_plain=True) as writer:
        for action, item in writes:
            getattr(writer, action)(item)


both = pytest.mark.parametrize("write", [write_async, write_blocking])


def by_key(writes):
    return sorted(writes, key=lambda write: write[1]["k"])


@both
def test_every_write_arrives_once_and_those_of_a_key_in_order(write):
    store = Store()
    writes = [("put", {"k": n % 200, "n": n}) for n in range(500)] + [("delete", {"k": 7})]

    write(store, writes)

    assert by_key(store.written) == by_key(writes)


@both
def test_a_failure_lists_exactly_what_was_not_written(write):
    store = Store()
    writes = [("put", {"k": "a"}), ("put", {"k": "bad"}), ("delete", {"k": "a"})]

    with pytest.raises(BatchWriteFailed, match=r"2 writes to t .*ValidationException") as failed:
        write(store, writes)

    assert store.written == writes[:1]
    assert by_key(failed.value.unwritten) == by_key(writes[1:])
    assert isinstance(failed.value.__cause__, errors.ValidationException)


@both
def test_a_wrong_item_is_refused_at_once_and_those_before_it_are_written(write):
    store = Store()

    with pytest.raises(NotInContract, match="item: the key attribute 'k' is missing"):
        write(store, [("put", {"k": 1}), ("put", {"other": 1})])

    assert store.written == [("put", {"k": 1})]


def test_a_writer_goes_on_after_a_failure_and_takes_nothing_outside_its_block():
    store = Store()

    with BlockingBatchWriter(store.call, "t", ["k"], is_plain=False) as writer:
        writer.put({"k": {"S": "bad"}})
        with pytest.raises(BatchWriteFailed) as failed:
            writer.flush()
        writer.put({"k": {"S": "good"}})

    assert failed.value.unwritten == [("put", {"k": {"S": "bad"}})]
    assert store.written == [("put", {"k": "good"})]
    with pytest.raises(RuntimeError, match="with"):
        writer.put({"k": {"S": "late"}})


def test_several_batches_are_under_way_at_once():
    together = threading.Barrier(3, timeout=10)

    def call(*_):
        together.wait()
        return {"UnprocessedItems": {}}

    with BlockingBatchWriter(call, "t", ["k"], is_plain=True) as writer:
        for key in range(75):
            writer.put({"k": key})


@pytest.mark.parametrize("count,held", [(30, 30), (1_000, 400)], ids=["at the end", "in a put"])
def test_a_cancelled_writer_does_not_wait_and_says_what_it_held(count, held):
    async def write():
        async with asyncio.timeout(0.02), BatchWriter(never, "t", ["k"], is_plain=True) as writer:
            for key in range(count):
                await writer.put({"k": key})

    async def run():
        with pytest.raises(TimeoutError) as raised:
            await write()
        await asyncio.sleep(0)
        assert len(asyncio.all_tasks()) == 1
        return raised.value.__context__.__notes__

    async def never(*_):
        await asyncio.Event().wait()

    assert asyncio.run(run()) == [f"{held} writes to t may not have happened"]


def test_an_exit_of_the_program_still_writes():
    store = Store()
    writer = BlockingBatchWriter(store.call, "t", ["k"], is_plain=True)

    with contextlib.suppress(SystemExit), writer:
        writer.put({"k": 1})
        raise SystemExit

    assert store.written == [("put", {"k": 1})]


def test_a_thread_that_outlives_the_main_thread_still_writes():
    program = """
import threading
from stator_node.client import BlockingBatchWriter
def call(*_):
    print("written")
    return {"UnprocessedItems": {}}
def write():
    with BlockingBatchWriter(call, "t", ["k"], is_plain=True) as writer:
        writer.put({"k": 1})
def write_later():
    threading.main_thread().join()
    write()
write()
threading.Thread(target=write_later).start()
"""
    ended = subprocess.run(
        [sys.executable, "-c", program], capture_output=True, text=True, timeout=30
    )

    assert (ended.stdout, ended.stderr) == ("written\nwritten\n", "")


def test_a_batch_that_gets_no_thread_has_failed(monkeypatch):
    def refuse(_):
        raise RuntimeError("can't start new thread")

    monkeypatch.setattr(threading.Thread, "start", refuse)

    with pytest.raises(BatchWriteFailed, match="new thread") as failed:
        write_blocking(Store(), [("put", {"k": 1})])

    assert failed.value.unwritten == [("put", {"k": 1})]


@both
def test_a_batch_has_the_context_of_its_caller_and_so_its_span(write):
    span, seen = contextvars.ContextVar("span", default=None), []

    class Watched(Store):
        def call(self, *arguments):
            seen.append(span.get())
            return super().call(*arguments)

    span.set("mine")
    write(Watched(), [("put", {"k": 1})])

    assert seen == ["mine", "mine"]
