"""The cases of `headline.py`. Each starts its servers, and yields its lines as it measures them.

A case has servers of its own, and is short: after a minute the supervisor splits a busy partition.
"""

from __future__ import annotations

import contextlib
import functools
import statistics
from collections.abc import Callable, Iterator
from dataclasses import replace
from typing import Any

import expiry
import transaction_workloads
from cluster_events import TABLE, Zones
from features import access, backups, capacity, regions, triggers
from harness import calls
from harness.clusters import (
    NO_HOT_SPLITS,
    stator_single,
    stator_zones,
    storage_pid,
    yardstick_zones,
)
from harness.comparison import (
    Line,
    Load,
    Missing,
    Run,
    Side,
    Turn,
    by_p50,
    by_rate,
    etcd_side,
    of_pairs,
    processes_of,
    timed,
)
from harness.load import Connections
from harness.partitions import by_partition, check_count, split_evenly
from harness.servers import (
    SIGNER,
    Server,
    dynoxide_in_memory,
    dynoxide_on_disk,
    free_port,
    stator_unsynced,
)
from harness.workloads import (
    BATCH,
    ITEMS,
    OPERATIONS,
    batches,
    changing_items,
    changing_puts,
    check,
    create_table,
    delete_item,
    events,
    fill,
    get_item,
    item,
    prepare,
    query,
    requests_of,
    strong_read,
)
from stator_core.limits import TABLE_WRITE_UNITS_MAX

PRODUCTION_FLAGS = ("--encryption-key={FOLDER}/key", "--enforce-capacity")
BATCH_CLIENTS = 16
DELETES_EACH_TURN = 3_000
TRANSACTIONS_EACH_TURN = 8_000  # more than a turn can send
FEED_WARM_UP_SECONDS = 1.0  # so that a turn finds as much to archive or send as it leaves


def speed(run: Run) -> tuple[dict[str, Any], list[Line]]:
    """Latency and rate by server and request, and from the same turns the ratios to etcd."""
    servers = {
        "Stator, one process": filled(run, stator_single),
        "Dynoxide, one process": filled(run, dynoxide_on_disk),
        "Stator, three zones": filled(run, stator_zones, NO_HOT_SPLITS),
    }
    etcd, lines = run.start_etcd(), []
    found: dict[str, Any] = {name: {} for name in (*servers, "etcd, three members")}
    for request, name, signed in (
        ("put", "PutItem", changing_puts(TABLE, SIGNER)),
        ("get", "strong GetItem", requests_of(strong_read, SIGNER)),
    ):
        sides: list[Side] = [Load(each, signed) for each in servers.values()]
        sides.append(etcd_side(etcd, request))
        alone, many = run.turns(*sides, clients=1, length=0.75), run.turns(*sides)
        for server, of_one, of_many in zip(found.values(), alone, many, strict=True):
            server[request] = {"one": _medians(of_one), "many": _medians(of_many)}
        for clients, turns in (("one client", alone), (f"{run.clients} clients", many)):
            lines.append(
                by_rate(f"three zones, {name}, {clients}, compared with etcd", "", *turns[-2:])
            )
    return found, lines


def _medians(turns: list[Turn]) -> dict[str, float]:
    outcomes = [turn.outcome for turn in turns]
    return {
        "rate": statistics.median(each.operations_per_second for each in outcomes),
        "p50": statistics.median(each.percentile_ms(50) for each in outcomes),
        "p99": statistics.median(each.percentile_ms(99) for each in outcomes),
    }


def hundred_partitions(run: Run) -> Iterator[Line]:
    many, one = _partitioned(run, 100), _partitioned(run, 1)
    puts = _puts(many)
    spread, single = run.turns(puts, _puts(one))
    check_count(Zones(one), 1)
    yield _follower_beside_leader(Zones(one), single)
    one.stop()
    yield by_rate("three zones, puts over 100 partitions, compared with one", "0.7", spread, single)
    case = f"three zones, items over 100 partitions by BatchWriteItem of {BATCH}"
    case += f" from {BATCH_CLIENTS} clients, compared with PutItem"
    yield by_rate(case, "2.0", *run.turns(_batched_items(many), puts))
    spread, etcd = run.turns(puts, etcd_side(run.start_etcd(), "put"))
    check_count(Zones(many), 100)
    yield by_rate("three zones, puts over 100 partitions, compared with etcd", "0.85", spread, etcd)


def _follower_beside_leader(zones: Zones, turns: list[Turn]) -> Line:
    """Of one partition: with more, each process both leads and follows."""
    leader = storage_pid(zones.data, zones.wait("a leader", zones.leader_zone))
    place = processes_of(zones.server).index(leader)
    pairs = [((sum(used[1:]) - used[place]) / 2, used[place]) for _, used in turns]
    case = "three zones, CPU time of a put in one partition: a follower compared with its leader"
    return of_pairs(case, "at most 0.5", pairs, "{:,.0f} µs")


def _batched_items(server: Server) -> Side:
    """Counts items, and none of a batch that was written in part."""
    load = Load(server, [SIGNER.request(*each) for each in batches(TABLE, changing_items(seed=1))])

    def turn(_clients: int, seconds: float) -> Turn:
        outcome, used = load(BATCH_CLIENTS, seconds)
        of_items = replace(outcome, latencies=sorted([*outcome.latencies] * BATCH))
        return Turn(of_items, [each / BATCH for each in used])

    return turn


def thousand_partitions(run: Run) -> Iterator[Line]:
    """One after the other: even at rest, so many partitions would slow the other side."""
    found = []
    for count in (1_000, 1):
        server = _partitioned(run, count)
        found += run.turns(_puts(server))
        check_count(Zones(server), count)
        server.stop()
    yield by_rate("three zones, puts over 1,000 partitions, compared with one", "0.7", *found)


def production(run: Run, kind: Callable[[], Server], where: str) -> Iterator[Line]:
    # With the usual threshold, a table of so many units begins with several partitions.
    flags = [NO_HOT_SPLITS] if kind is stator_zones else []
    bare = run.start(kind(), *flags)
    full = run.start(kind(), *PRODUCTION_FLAGS, *flags)
    for server in (bare, full):
        create_table(server.port, SIGNER, TABLE, units=TABLE_WRITE_UNITS_MAX)
        create_table(server.port, SIGNER, "events", "at", units=TABLE_WRITE_UNITS_MAX)
        fill(server.port, SIGNER, TABLE, map(item, range(ITEMS)))
        fill(server.port, SIGNER, "events", events())
    for table in (TABLE, "events"):
        backups.switch_on(full, table)
    user = access.user(full, "keys")
    archived = functools.partial(backups.catch_up, full, TABLE)
    archived()
    for name, read in (("strong GetItem", strong_read), ("Query of ten", query)):
        sides = Load(full, requests_of(read, user)), Load(bare, requests_of(read, SIGNER))
        turns = run.turns(*sides, length=0.5)
        yield by_rate(f"{where}, production compared with bare: {name}", "0.85", *turns)
    archiving = Load(full, changing_puts(TABLE, user), FEED_WARM_UP_SECONDS, archived)
    turns = run.turns(archiving, _puts(bare), length=1.25)
    yield by_rate(f"{where}, production compared with bare: PutItem", "0.8", *turns)


def encryption(run: Run, kind: Callable[[], Server], where: str) -> Iterator[Line]:
    both = run.start(kind(), "--encryption-key={FOLDER}/key"), run.start(kind())
    for server in both:
        prepare(server.port, SIGNER)
    for name, signed in (
        ("GetItem", requests_of(get_item, SIGNER)),
        ("Query of ten", requests_of(query, SIGNER)),
        ("PutItem", changing_puts(TABLE, SIGNER)),
    ):
        turns = run.turns(*(Load(each, signed) for each in both), length=0.5)
        yield by_rate(f"{where}, encrypted compared with plain: {name}", "", *turns)


def trigger(run: Run, kind: Callable[[], Server], where: str) -> Iterator[Line]:
    if run.tree is not None:
        raise Missing("triggers are measured in this tree only")
    _, pairs = triggers.measure(kind(), 2 * run.seconds, run.rounds)
    case = f"{where}, puts with a trigger compared with a stream alone"
    line = of_pairs(case, "0.85", [(on.rate, off.rate) for off, on in pairs], "{:,.0f}/s")
    off, on = (
        statistics.median(it.server_cost for it in side) for side in zip(*pairs, strict=True)
    )
    yield line._replace(processor=([on], [off]))


def cache(run: Run) -> Iterator[Line]:
    port = free_port()
    server = filled(run, stator_zones, f"--cache-port={port}")
    cached, signed = replace(server, port=port), requests_of(get_item, SIGNER, 1_000)
    calls.send(cached, signed)
    turns = run.turns(Load(cached, signed), Load(server, signed), length=0.5)
    yield by_rate(
        "three zones, a hit of the cache by HTTP compared with an eventual GetItem", "", *turns
    )


def peers(run: Run) -> Iterator[Line]:
    stator, yardstick, etcd = (
        filled(run, stator_zones),
        filled(run, yardstick_zones),
        run.start_etcd(),
    )
    turns = run.turns(_puts(stator), etcd_side(etcd, "put"), clients=1, length=0.5)
    yield by_rate("three zones, one client's PutItem compared with etcd", "0.8", *turns)
    reads = requests_of(strong_read, SIGNER)
    sides = Load(stator, reads), Load(yardstick, reads), etcd_side(etcd, "get")
    for clients in (16, 64):
        own, bare, theirs = run.turns(*sides, clients=clients, length=0.5)
        case = f"three zones, strong GetItem, {clients} clients, beside"
        yield by_rate(f"{case} the yardstick", "0.67", own, bare)
        yield by_rate(f"{case} etcd", "1.5", own, theirs)
    check_count(Zones(stator), 1)


def transaction(run: Run) -> Iterator[Line]:
    server = _partitioned(run, 3)
    fill(server.port, SIGNER, TABLE, map(item, range(ITEMS)))
    groups = by_partition(ITEMS, 3)
    transaction_workloads.check_spread(Zones(server), groups)

    def transactions(clients: int, seconds: float) -> Turn:
        """New ones for each turn: a token that comes again is answered from memory."""
        signed = transaction_workloads.transactions(groups, TRANSACTIONS_EACH_TURN)
        return Load(server, signed)(clients, seconds)

    turns = run.turns(transactions, _puts(server))
    check_count(Zones(server), 3)
    case = "three zones, p50 of a transaction over three partitions, compared with PutItem"
    yield by_p50(case, "at most 3", *turns)


def global_table(run: Run) -> Iterator[Line]:
    near, far = map(run.start, regions.linked(SIGNER.region, regions.FAR_SIGNER.region))
    pair = regions.Pair(near, far)
    create_table(near.port, SIGNER, TABLE)
    fill(near.port, SIGNER, TABLE, map(item, range(ITEMS)))
    puts = changing_puts(regions.GLOBAL, SIGNER)
    replicated = Load(near, puts, FEED_WARM_UP_SECONDS / 2, pair.catch_up, [far])
    turns = run.turns(replicated, _puts(near))
    yield by_rate(
        "one process a Region, puts of a global table compared with a plain one", "0.75", *turns
    )


def neighbour(run: Run, kind: Callable[[], Server], where: str) -> Iterator[Line]:
    server, other = (run.start(kind(), "--enforce-capacity") for _ in range(2))
    seen = capacity.measure(server, other, [capacity.AMPLE], 2.5 * run.seconds, run.rounds)
    here, apart = seen[capacity.AMPLE]
    case = f"{where}, a neighbour's p99 during a flood, over that with the flood elsewhere"
    yield _of(case, "at most 1.2", here.p99, apart.p99, "{:.1f} ms")
    yield _of(f"{where}, that flood compared with the one elsewhere", "0.8", here.rate, apart.rate)


def expired_items(
    run: Run, kind: Callable[[], Server], where: str, count: int = 1
) -> Iterator[Line]:
    server = run.start(kind(), *expiry.FLAGS)
    create_table(server.port, SIGNER, TABLE)
    if count > 1:
        split_evenly(Zones(server), count)
    found = expiry.measure(server, 3_000 * run.rounds, 2 * run.seconds)
    yield _of(
        f"{where}, expired items removed compared with puts", "1.0", found.removed, found.puts
    )
    at_once = found.removed_beside_puts, found.puts_beside_sweep
    yield _of(f"{where}, the same, both at once", "1.0", *at_once)
    p99s = found.read_p99_ms_beside_sweep, found.read_p99_ms
    yield _of(f"{where}, one reader's p99 during that sweep, and without", "", *p99s, "{:.1f} ms")


def no_sync(run: Run) -> Iterator[Line]:
    both = run.start(stator_unsynced()), run.start(dynoxide_in_memory())
    case = "`--no-sync` compared with Dynoxide in memory"
    for server in both:
        prepare(server.port, SIGNER)
        check(server.port, SIGNER)
    for name, operation in OPERATIONS.items():
        signed = requests_of(operation, SIGNER, 2_000)
        turns = run.turns(*(Load(each, signed, 0.05) for each in both), length=0.25)
        yield by_rate(f"{case}: {name}", "1.0", *turns)
    yield by_rate(f"{case}: DeleteItem", "1.0", *run.turns(*map(_deletes, both)))


def _deletes(server: Server) -> Side:
    """Each turn puts the items back, and deletes each once."""
    signed = [SIGNER.request(*delete_item(number)) for number in range(DELETES_EACH_TURN)]

    def turn(clients: int, seconds: float) -> Turn:
        fill(server.port, SIGNER, TABLE, map(item, range(len(signed))))
        with contextlib.closing(Connections(server.port, clients)) as opened:
            return timed(processes_of(server), lambda: opened.run(signed, seconds, len(signed)))

    return turn


def _of(case: str, aim: str, own: float, beside: float, form: str = "{:,.0f}/s") -> Line:
    return Line(case, own / beside, aim, (form.format(own), form.format(beside)))


def _partitioned(run: Run, count: int) -> Server:
    server = run.start(stator_zones())
    create_table(server.port, SIGNER, TABLE)
    split_evenly(Zones(server), count)
    return server


def filled(run: Run, kind: Callable[[], Server], *flags: str) -> Server:
    server = run.start(kind(), *flags)
    create_table(server.port, SIGNER, TABLE)
    fill(server.port, SIGNER, TABLE, map(item, range(ITEMS)))
    return server


def _puts(server: Server) -> Load:
    return Load(server, changing_puts(TABLE, SIGNER))
