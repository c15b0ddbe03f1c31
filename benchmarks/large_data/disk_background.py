"""The cases of `disk.py` that set the p99 of cold gets beside background work over that without.

Each line also says how long the work was watched, and how much it read meanwhile: work that does
nothing would delay nobody.
"""

from __future__ import annotations

import base64
import os
import re
import time
import urllib.request
from collections.abc import Callable, Iterator
from typing import Any, NamedTuple

from cluster_events import TABLE
from features import backups
from harness.calls import call
from harness.comparison import Line
from harness.load import Outcome
from harness.servers import Server, free_port
from large_data.disk_cases import of_latencies
from large_data.disk_run import OTHERS_RATE, DiskRun, together, wait
from large_data.disk_table import BATCH_KEYS, DIMENSIONS, VECTOR, key, switch_stream

STRETCH_SECONDS = 0.5  # of gets, between two looks at whether the work has ended
WATCHED_MAX = 1.5  # times `Lengths.latencies`
LONG_WORK_TIMES = (
    20  # `Lengths.patience`, for work on the whole table that a case cannot do without
)
SCRUB_SECONDS = 130
SCRUBBING_OFTEN = f"""
from stator_node.engine.supervisor import maintenance
maintenance.SCRUB_SECONDS = {SCRUB_SECONDS}
"""
INDEX = "filled"

IsDone = Callable[[], bool]


class Gets(NamedTuple):
    outcome: Outcome
    bytes_each: float  # for each get, what was read from table files meanwhile, by anybody


def index_fill(run: DiskRun) -> Iterator[Line]:
    index = {
        "KeySchema": [{"AttributeName": "field0", "KeyType": "HASH"}],
        "Projection": {"ProjectionType": "KEYS_ONLY"},
    }
    defined = [{"AttributeName": "field0", "AttributeType": "S"}]
    yield from _fill(run, "an index fill", "GlobalSecondary", index, AttributeDefinitions=defined)


def vector_fill(run: DiskRun) -> Iterator[Line]:
    index = {
        "VectorAttribute": {"AttributeName": VECTOR},
        "Dimensions": DIMENSIONS,
        "DistanceFunction": "COSINE",
        "Projection": {"ProjectionType": "KEYS_ONLY"},
    }
    yield from _fill(run, "a vector fill", "Vector", index)


def _fill(run: DiskRun, work: str, kind: str, index: dict[str, Any], **more: Any) -> Iterator[Line]:
    def update(change: dict[str, Any], **members: Any) -> None:
        members[f"{kind}IndexUpdates"] = [change]
        call(run.server, "UpdateTable", TableName=TABLE, **members)

    def states() -> list[str]:
        table = call(run.server, "DescribeTable", TableName=TABLE)["Table"]
        return [each["IndexStatus"] for each in table.get(f"{kind}Indexes", [])]

    without = _without(run)
    update({"Create": {"IndexName": INDEX} | index}, **more)
    yield _beside(run, work, without, lambda: states() == ["ACTIVE"])
    try:
        update({"Delete": {"IndexName": INDEX}})
    except RuntimeError:  # An index cannot be deleted in every phase of its creation.
        run.stop()
    else:
        _finish(run, lambda: not states())


def backup(run: DiskRun) -> Iterator[Line]:
    """The first one, which reads the whole table. Recovery stays on, since an export needs it."""
    without = _without(run)
    is_done = _begin_backup(run.server)
    yield _beside(run, "a backup", without, is_done)
    _finish(run, is_done)


def _begin_backup(server: Server) -> IsDone:
    backups.switch_on(server, TABLE)
    made = call(server, "CreateBackup", TableName=TABLE, BackupName="whole")["BackupDetails"]

    def is_done() -> bool:
        found = call(server, "DescribeBackup", BackupArn=made["BackupArn"])["BackupDescription"]
        return _has_reached(found["BackupDetails"], "BackupStatus", "AVAILABLE")

    return is_done


def export(run: DiskRun) -> Iterator[Line]:
    server = run.server
    wait(
        "the backup before an export", _begin_backup(server), LONG_WORK_TIMES * run.lengths.patience
    )
    without = _without(run)
    backups.bucket_folder(server).mkdir(parents=True, exist_ok=True)
    table = call(server, "DescribeTable", TableName=TABLE)["Table"]["TableArn"]
    begun = call(server, "ExportTableToPointInTime", TableArn=table, S3Bucket=backups.BUCKET)

    def is_done() -> bool:
        found = call(server, "DescribeExport", ExportArn=begun["ExportDescription"]["ExportArn"])
        return _has_reached(found["ExportDescription"], "ExportStatus", "COMPLETED")

    yield _beside(run, "an export", without, is_done)
    run.stop()


def expiry(run: DiskRun) -> Iterator[Line]:
    """The server's test clock is moved past the end of the items that expire."""
    server = run.server
    if run.zones > 1:  # Else the partitions would merge, since more than a day passes.
        switch_stream(server, on=True)
    without = _without(run)
    keys = [key(number) for number in run.chance.sample(run.table.expiring, BATCH_KEYS // 5)]
    asked = {TABLE: {"Keys": keys, "ProjectionExpression": "id"}}

    def left() -> int:
        return len(call(server, "BatchGetItem", RequestItems=asked)["Responses"].get(TABLE, []))

    advance = b'{"advance_seconds": %d}' % (run.table.expires_at + 60 - time.time())
    urllib.request.urlopen(f"http://127.0.0.1:{server.port}/_stator/clock", advance).close()
    with run.volume.cold():
        wait("the sweep to begin", lambda: left() < len(keys), run.lengths.patience)
    yield _beside(run, "an expiry sweep", without, lambda: not left())
    run.stop()


def encryption(run: DiskRun) -> Iterator[Line]:
    """A first key has every item rewritten. A rotation after that only wraps the data keys anew."""
    without, port, key_file = _without(run), free_port(), run.scratch / "key"

    def add_key() -> None:
        older = key_file.read_bytes() if key_file.exists() else b""
        (written := key_file.with_suffix(".next")).touch(0o600)
        written.write_bytes(base64.b64encode(os.urandom(32)) + b"\n" + older)
        written.replace(key_file)

    def samples(name: str) -> list[str]:
        with urllib.request.urlopen(f"http://127.0.0.1:{port}/metrics") as answer:
            return re.findall(rf"^stator_encryption_{name}\b.*", answer.read().decode(), re.M)

    def is_encrypted() -> bool:
        found = samples("complete")
        return len(found) >= run.zones and all(float(each.split()[-1]) for each in found)

    add_key()
    run.restart(f"--encryption-key={key_file}", f"--metrics-port={port}")
    yield _beside(run, "the encryption of plain data", without, is_encrypted)
    wait("the encryption", is_encrypted, LONG_WORK_TIMES * run.lengths.patience)
    run.wait_for_rest()
    without, old = _without(run), {*samples("key_version")}
    add_key()
    yield _beside(run, "a key rotation", without, lambda: not old & {*samples("key_version")})
    run.stop()


def scrub(run: DiskRun) -> Iterator[Line]:
    """Nobody can ask for one. So the supervisor is made to scrub all far more often than hourly.

    It begins after half that time, so after the first minute, in which no node scrubs.
    """
    if run.zones == 1:  # One process has no replicas to compare.
        return
    server, began = run.restart(first=SCRUBBING_OFTEN), time.monotonic()
    run.prepare(server)
    without = _without(run)
    time.sleep(max(0, began + SCRUB_SECONDS / 2 - time.monotonic()))
    yield _beside(run, "a scrub", without, lambda: False)
    run.stop()


def _without(run: DiskRun) -> Gets:
    run.traffic(run.table.strong_get).closed(run.lengths.turn / 4)
    run.wait_for_rest()
    return _gets(run, run.lengths.latencies, lambda: False)


def _beside(run: DiskRun, work: str, without: Gets, is_done: IsDone) -> Line:
    beside = _gets(run, WATCHED_MAX * run.lengths.latencies, is_done)
    read = max(0.0, beside.bytes_each - without.bytes_each) * len(beside.outcome.latencies) / 1e6
    watched = f"for {beside.outcome.seconds:.1f} s, in which it read {read:,.0f} MB"
    case = f"others' p99 beside {work} ({watched}), and without"
    return of_latencies(case, "at most 2", 99, beside.outcome, without.outcome)


def _gets(run: DiskRun, seconds: float, is_done: IsDone) -> Gets:
    traffic, outcomes = run.traffic(run.table.strong_get), list[Outcome]()
    before = run.volume.bytes_read
    with run.volume.cold():
        for _ in range(round(seconds / STRETCH_SECONDS)):
            outcomes.append(traffic.open(STRETCH_SECONDS, OTHERS_RATE))
            if is_done():
                break
    outcome = together(outcomes)
    return Gets(outcome, (run.volume.bytes_read - before) / len(outcome.latencies))


def _finish(run: DiskRun, is_done: IsDone) -> None:
    """Leave the next case a server at rest: this one if its work ends in time, else a new one."""
    try:
        wait("the work to end", is_done, run.lengths.patience)
    except TimeoutError:
        run.stop()


def _has_reached(description: dict[str, Any], member: str, state: str) -> bool:
    if description[member] == "FAILED":
        raise RuntimeError(f"it has failed: {description}")
    return bool(description[member] == state)
