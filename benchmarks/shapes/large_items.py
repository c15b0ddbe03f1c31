"""Large items, pages and loads, where a limit that counts entries lets bytes pile up."""

from __future__ import annotations

import contextlib
import http.client
import ssl
import subprocess
import time
from collections.abc import Iterator
from pathlib import Path

from cluster_events import TABLE, Zones
from harness.partitions import split_evenly
from shapes.client import WAIT_SECONDS_MAX, Client, filler, increment, item, query, table
from shapes.figures import Figure
from shapes.subjects import MEGABYTE, Run
from stator_node.engine.storage.folder import DATABASE
from stator_node.engine.storage.rocksdb import RocksItemStore

COUNTER_ITEM_BYTES = 300_000
HOT_SECONDS = 100  # The supervisor leaves a new partition alone for a minute.
LOADED_ITEM_BYTES = 4_000


def large_query(run: Run) -> Iterator[Figure]:
    subject, count, sizes = run.start(), run.scaled(200, 20), (100, 390)
    for kilobytes in sizes:
        client, name = subject.client, f"Documents{kilobytes}"
        client.create(table(name))
        texts = [filler(kilobytes * 1000) for _ in range(count)]
        client.put_all(name, (item("many", each, text=texts[each]) for each in range(count)))
        page = client.call("Query", **query(name, "many", ConsistentRead=True))["Count"]
        client.put_all(name, (item("page", each, text=texts[each]) for each in range(page)))
    subject.upgrade()
    for kilobytes in sizes:
        name = f"Documents{kilobytes}"
        many, alone = (query(name, key, ConsistentRead=True) for key in ("many", "page"))
        what = f"CPU time of the first page of {count} items of {kilobytes} KB, over a lone page's"
        yield Figure(what, subject.cost_ratio("Query", many, alone, 3), 1.5)


def idle_https(run: Run) -> Iterator[Figure]:
    subject, count = run.start(), run.scaled(150, 50)
    subject.client.create(table("Pages"))
    subject.client.put_all("Pages", (item("only", each, text=filler(20_000)) for each in range(60)))
    certificate, key = run.directory / "tls.crt", run.directory / "tls.key"
    command = ["openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/CN=stator"]
    command += ["-addext", "subjectAltName=IP:127.0.0.1"]
    subprocess.run([*command, "-out", certificate, "-keyout", key], check=True, capture_output=True)
    subject.server.tls = context = ssl.create_default_context(cafile=certificate)
    subject.restart(f"--https-certificate={certificate}", f"--https-key={key}")
    gateway, port = subject.processes()[0], subject.server.port

    def kilobytes_after(connections: int) -> int:
        for _ in range(connections):
            client = Client(
                http.client.HTTPSConnection(
                    "127.0.0.1", port, timeout=WAIT_SECONDS_MAX, context=context
                )
            )
            run.stack.callback(client.close)
            assert "LastEvaluatedKey" in client.call("Query", **query("Pages", "only"))
        return subject.counters("status", "RssAnon")[gateway]

    before = kilobytes_after(10)  # These fill the caches.
    each = (kilobytes_after(count) - before) / count
    yield Figure("memory of an idle HTTPS connection after one full page", each, 250, "KB")


def large_counter(run: Run) -> Iterator[Figure]:
    subject, updates = run.start(), run.scaled(618)
    subject.client.create(table("Counters", 1))
    subject.client.put_all("Counters", [item("only", g0="a", text=filler(COUNTER_ITEM_BYTES))])
    subject.upgrade()
    before = subject.counters("io", "write_bytes")
    for _ in range(updates):
        subject.client.call("UpdateItem", **increment("Counters", item("only")))
    time.sleep(2)  # for the flushes that are under way
    after = subject.counters("io", "write_bytes")
    written = max(count - before.get(process, 0) for process, count in after.items())
    assert written, "this file system does not count writes: choose another with --folder"
    what = "bytes that a node writes for an update of an indexed item of 300 KB, over the item's"
    yield Figure(what, written / updates / COUNTER_ITEM_BYTES, 7)
    if run.zones > 1:
        subject.end()
        largest = max(map(_log_bytes, subject.data.glob(f"node-*/{DATABASE}"))) / MEGABYTE
        yield Figure(f"a node's live Raft log after {updates} such updates", largest, 64, "MB")


def _log_bytes(database: Path) -> int:
    with contextlib.closing(RocksItemStore(database, read_only=True)) as store:
        return sum(len(value) for _, value in store.cursor("log", b"", b"\xff" * 9))


def large_writes(run: Run) -> Iterator[Figure]:
    """The writes are a tenth of the threshold by their number, and far above it by their bytes."""
    if run.zones == 1:
        return
    subject = run.start("--split-operations=60")
    subject.client.create(table(TABLE))
    subject.upgrade()
    zones, partitions = Zones(subject.server), 1
    for number in range(2 * HOT_SECONDS):
        subject.client.call("PutItem", TableName=TABLE, Item=item(number, text=filler(300_000)))
        time.sleep(0.5)
        if number % 10 == 9 and (partitions := len(zones.partitions())) > 1:
            break
    what = "partitions of a table that is hot only by the bytes of its writes"
    yield Figure(what, partitions, 2, is_more_better=True)


def restart(run: Run) -> Iterator[Figure]:
    """The first restart may have work left from the load. The second must not repeat it."""
    subject, megabytes, seconds = run.start(), run.scaled(300), run.scaled(40, 15)
    subject.client.create(table(TABLE))
    imports = sum(subject.counters("io", "rchar").values())
    numbers = range(megabytes * MEGABYTE // LOADED_ITEM_BYTES)
    subject.client.put_all(TABLE, (item(each, text=filler(LOADED_ITEM_BYTES)) for each in numbers))
    if run.zones > 1:
        split_evenly(Zones(subject.server), run.scaled(64, 2))
    first = f"bytes read in {seconds} s from a restart after loading {megabytes} MB, over the data"
    for what, aim in ((first, None), ("the same for a second restart", 0.2)):
        subject.restart()
        time.sleep(seconds)
        read = max(0, sum(subject.counters("io", "rchar").values()) - imports)
        yield Figure(what, read / (megabytes * MEGABYTE * run.zones), aim)
