"""Indexes: many that a write does not change, a local one's Scan, and few partition keys."""

from __future__ import annotations

import time
from collections.abc import Iterator

from shapes.client import increment, item, table
from shapes.figures import Figure
from shapes.quiet import cpu_at_pace
from shapes.subjects import Run, Subject
from stator_node.engine.tables.quiet_start import QUIET_SECONDS

UPDATES_A_SECOND = 20
SETTLE_SECONDS = 15
COUNT_SECONDS = 30
COUNT_ERROR_MAX = 0.1


def unchanged_indexes(run: Run) -> Iterator[Figure]:
    """Each table has a server of its own, so that work that is put off still counts for it."""
    counts, seconds = (0, 5, 20), run.scaled(20, 10)
    subjects = [run.start() for _ in counts]
    keys = {f"g{number}": "fixed" for number in range(max(counts))}
    for subject, count in zip(subjects, counts, strict=True):
        subject.client.create(table("Indexed", count))
        subject.client.put_all("Indexed", [item("only", 0, **keys)])
        subject.upgrade()

    def update(subject: Subject, _: int) -> None:
        subject.client.call("UpdateItem", **increment("Indexed", item("only")))

    cpu_at_pace(subjects, update, 1, SETTLE_SECONDS)
    resting = cpu_at_pace(subjects, lambda *_: None, 1, seconds)
    working = cpu_at_pace(subjects, update, seconds * UPDATES_A_SECOND, 1 / UPDATES_A_SECOND)
    plain, *indexed = (total - rest for total, rest in zip(working, resting, strict=True))
    for count, cost in zip(counts[1:], indexed, strict=True):
        what = f"CPU time of updates that change none of {count} global indexes, over no index"
        yield Figure(what, cost / plain, 1.5)


def local_index_scan(run: Run) -> Iterator[Figure]:
    subject, count = run.start(), run.scaled(3_000, 1_000)
    subject.client.create(table("Orders", 1, has_local_index=True))
    subject.client.put_all("Orders", (item(each, g0=str(each), l="a") for each in range(count)))
    subject.client.wait_for_index("Orders", count)
    subject.upgrade()
    local = {"TableName": "Orders", "IndexName": "local", "Limit": 500}
    ratio = subject.cost_ratio("Scan", local, local | {"IndexName": "global0"}, 3)
    yield Figure("CPU time of a page of a local index's Scan, over a global one's", ratio, 2)


def few_keys(run: Run) -> Iterator[Figure]:
    """The tables grow after their first count, and never rest, so their counts are estimates."""
    subject, count = run.start(), run.scaled(12_000, 6_000)
    tables = {f"Keys{keys}": keys for keys in (1, 3)}
    subject.client.create(*(table(name, 1) for name in tables))

    def write(numbers: range, state: int = 0) -> None:
        for name, keys in tables.items():
            items = (item(it % keys, it, g0=str((it + state) % (keys + 1))) for it in numbers)
            subject.client.put_all(name, items)

    write(range(count // 4))
    time.sleep(COUNT_SECONDS / 3)
    write(range(count // 4, count))
    if subject.upgrade():
        time.sleep(QUIET_SECONDS)  # A process that has just started shows the stored counts.
    for number in range(COUNT_SECONDS * 4):  # Counts may lag behind the writes.
        time.sleep(0.25)
        write(range(1), number)
        described = [subject.client.describe(name) for name in tables]
        described += [each["GlobalSecondaryIndexes"][0] for each in described]
        error = max(abs(each["ItemCount"] / count - 1) for each in described)
        if error <= COUNT_ERROR_MAX:
            break
    what = f"worst relative error of ItemCount, for {count:,} items under 1 to 4 partition keys"
    yield Figure(what, error, COUNT_ERROR_MAX)
