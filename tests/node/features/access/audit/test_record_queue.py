"""The queue before a sink that stalls or fails, in virtual time."""

from __future__ import annotations

import asyncio

import pytest

from stator_core.features.access.audit.records import Record
from stator_node.features.access.audit.record_queue import QUEUE_BYTES_MAX, NotRecorded, RecordQueue
from support.monitoring.metrics_page import MetricsPage
from support.virtual_time import run


class MoodySink:
    def __init__(self):
        self.names, self.is_full, self.flows = [], False, asyncio.Event()

    async def write(self, records):
        await self.flows.wait()
        if self.is_full:
            raise NotRecorded("it is full")
        self.names += [each.name for each in records]


def record(name, size=1):
    return Record(bytes(size), 0.0, name, name, "", [], None)


def test_a_stalled_sink_refuses_changes_and_drops_what_finds_no_room(caplog):
    async def story():
        sink = MoodySink()
        trail = RecordQueue(sink)
        for name in "abcdef":
            trail.offer(record(name, QUEUE_BYTES_MAX // 4))
        await asyncio.sleep(1)
        with pytest.raises(NotRecorded, match="taken nothing for 5 seconds"):
            await trail.insist(record("intent"))
        figures = MetricsPage(trail.families())
        assert figures.of("stator_audit_dropped_total") == 2
        assert figures.of("stator_audit_failing") == 1
        sink.flows.set()
        await trail.close()
        return sink.names

    assert run(story()) == [*"abcd"]
    assert "2 records of the audit were dropped" in caplog.text


def test_an_outcome_is_written_later_though_the_queue_is_full():
    async def story():
        sink = MoodySink()
        sink.is_full = True
        sink.flows.set()
        trail = RecordQueue(sink)
        trail.offer(record("read", QUEUE_BYTES_MAX))
        for name in ("intent", "outcome"):
            with pytest.raises(NotRecorded, match="it is full"):
                await trail.insist(record(name), keeps=name == "outcome")
        sink.is_full = False
        await asyncio.sleep(2)
        assert sink.names == ["outcome", "read"]
        await trail.close()

    run(story())
