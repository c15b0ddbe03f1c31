"""What deletions leave behind: tombstones that reads must skip, and space on the disk."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator

from shapes.client import STREAM, filler, item, query, table
from shapes.figures import Figure
from shapes.subjects import MEGABYTE, Run, Subject

JOBS_BETWEEN_POLLS = 2_500
JOBS_BETWEEN_TURNS = 250
ITEM_BYTES = 50_000
DAY_SECONDS = 86_400
RECLAIM_SECONDS = 60
SHARE_LEFT_MAX = 0.2


def newest_first(run: Run) -> Iterator[Figure]:
    subject, count = run.start(), run.scaled(50_000)
    # Tables are stored in the order of their creation, and a reverse read runs into the one before.
    subject.client.create(*map(table, ("First", "Baseline", "Emptied", "Measured")))
    for name in ("First", "Baseline", "Measured"):
        subject.client.put_all(name, (item("only", number) for number in range(5)))
    subject.client.put_all("Emptied", map(item, range(count)))
    subject.client.delete_all("Emptied", map(item, range(count)))
    subject.upgrade()
    measured = query("Measured", "only", ScanIndexForward=False)
    ratio = subject.cost_ratio("Query", measured, measured | {"TableName": "Baseline"}, 30)
    what = (
        f"CPU time of a reverse Query after another table deleted {count:,} items, over the usual"
    )
    yield Figure(what, ratio, 1.5)


def queue(run: Run) -> Iterator[Figure]:
    """`--scale 5` passes a million jobs, which takes minutes of CPU time."""
    yield _poll_after(run, run.scaled(200_000), is_index=False)


def sparse_index(run: Run) -> Iterator[Figure]:
    yield _poll_after(run, run.scaled(20_000), is_index=True)


def _poll_after(run: Run, jobs: int, *, is_index: bool) -> Figure:
    """Jobs keep passing between the measured turns, so one cleanup does not reach the aim."""
    subject, oldest = run.start(), 0
    state = {"g0": "open"} if is_index else {}
    poll = query("Aged", "jobs", Limit=1, ConsistentRead=True)
    if is_index:
        poll = query("Aged", "open", "g0", Limit=1, IndexName="global0")
    for name in ("New", "Between", "Aged"):  # A read of the first must meet no tombstones.
        subject.client.create(table(name, int(is_index)))
        subject.client.put_all(name, [item("jobs", 0, **state)])

    def work(count: int = JOBS_BETWEEN_TURNS) -> None:
        nonlocal oldest
        client, numbers = subject.client, range(oldest, oldest + count)
        client.put_all("Aged", (item("jobs", number + 1, **state) for number in numbers))
        client.call("Query", **poll)
        client.delete_all("Aged", (item("jobs", number) for number in numbers))
        if is_index:
            client.wait_for_index("Aged", 1)
        oldest += count

    while oldest < jobs:
        work(min(JOBS_BETWEEN_POLLS, jobs - oldest))
    subject.upgrade()
    ratio = subject.cost_ratio("Query", poll, poll | {"TableName": "New"}, 20, work)
    return Figure(f"CPU time of a poll after {jobs:,} jobs, over a new queue's", ratio, 3)


def deleted_table(run: Run) -> Iterator[Figure]:
    subject, megabytes = run.start(), run.scaled(270)
    subject.client.create(table("Large"))
    numbers = range(megabytes * MEGABYTE // ITEM_BYTES)
    subject.client.put_all("Large", (item(each, text=filler(ITEM_BYTES)) for each in numbers))
    yield from _space_after(
        subject, megabytes, lambda: subject.client.call("DeleteTable", TableName="Large")
    )


def expired_items(run: Run) -> Iterator[Figure]:
    subject, megabytes = run.start("--test-clock"), run.scaled(100)
    subject.client.create(table("Sessions"))
    expiry = {"Enabled": True, "AttributeName": "expires"}
    subject.client.call("UpdateTimeToLive", TableName="Sessions", TimeToLiveSpecification=expiry)
    expires = {"expires": {"N": str(int(time.time()) + DAY_SECONDS)}}
    numbers = range(megabytes * MEGABYTE // ITEM_BYTES)
    items = (item(each, text=filler(ITEM_BYTES)) | expires for each in numbers)
    subject.client.put_all("Sessions", items)
    yield from _space_after(subject, megabytes, lambda: subject.client.advance_clock(DAY_SECONDS))


def trimmed_stream(run: Run) -> Iterator[Figure]:
    subject, megabytes = run.start("--test-clock"), run.scaled(100)
    subject.client.create(table("Changes") | STREAM)
    numbers = range(megabytes * MEGABYTE // ITEM_BYTES)
    items = (item(each % 25, text=filler(ITEM_BYTES)) for each in numbers)
    subject.client.put_all("Changes", items)
    later = 2 * DAY_SECONDS
    yield from _space_after(subject, megabytes, lambda: subject.client.advance_clock(later))


def _space_after(
    subject: Subject, megabytes: int, delete: Callable[[], object]
) -> Iterator[Figure]:
    """Watch the data directory until it has shrunk to its aim, or for a minute."""
    subject.upgrade()
    before = subject.disk_bytes()
    delete()
    began, begun_after = time.monotonic(), float(RECLAIM_SECONDS)
    share = 1.0
    while share > SHARE_LEFT_MAX and time.monotonic() - began < RECLAIM_SECONDS:
        time.sleep(0.5)
        if (share := subject.disk_bytes() / before) < 0.9:
            begun_after = min(begun_after, time.monotonic() - began)
    what = f"share of the disk space of {megabytes} MB that is left within a minute"
    yield Figure(what, share, SHARE_LEFT_MAX)
    yield Figure("time until a tenth of that space is free", begun_after, 15, "s")
