"""The cases of `disk.py` in which only clients are at work. Each yields its lines at once."""

from __future__ import annotations

import contextlib
import random
import statistics
import time
from collections.abc import Callable, Iterator
from functools import partial

import ycsb
from harness.comparison import Line
from harness.load import Outcome
from harness.workloads import Request
from large_data.disk_run import (
    DATA_OVER_CACHE,
    HEAD_START_SECONDS,
    OTHERS_RATE,
    DiskRun,
    Maker,
    Point,
    meanwhile,
    together,
)
from large_data.disk_table import key, strong_get_of

RATE, MILLISECONDS, KILOBYTES = "{:,.0f}/s", "{:,.1f} ms", "{:,.1f} KB"
TEMPERATURES = {False: "warm", True: "cold"}
LARGE_DATA_OVER_CACHE = 400
SHARES_OF_GREATEST_RATE = (0.1, 0.3, 0.5, 0.7, 0.9)
SCAN_PAGES_GUESS = 200  # a second
HANG_SECONDS = 0.5
OVERHANG_SECONDS = 2 * HEAD_START_SECONDS  # by which a load outlasts what is measured beside it


def gets(run: DiskRun) -> Iterator[Line]:
    warm, cold = run.greatest_rates(run.table.strong_get)
    run.note_get_rates(warm, cold)
    yield _of_turns("cold beside warm, greatest rate: strong GetItem", "0.7", cold, warm, RATE)
    yield _cold_rate(run, "eventual GetItem", "0.7", run.table.eventual_get)


def updates(run: DiskRun) -> Iterator[Line]:
    yield _cold_rate(run, "UpdateItem", "0.7", run.table.update)


def conditional_puts(run: DiskRun) -> Iterator[Line]:
    yield _cold_rate(run, "conditional PutItem", "0.7", run.table.conditional_put)


def queries(run: DiskRun) -> Iterator[Line]:
    yield _cold_rate(run, "Query of ten", "0.5", run.table.query)


def batches(run: DiskRun) -> Iterator[Line]:
    """They come at half the rate that one client reaches cold, so that few wait for another."""
    traffic = run.traffic(run.table.batch_get)
    with run.volume.cold():
        rate = traffic.closed(run.lengths.turn, clients=1, guess=100).operations_per_second / 2
    seconds = max(run.lengths.turn, 2 / rate)
    warm, cold = run.warm_and_cold(lambda: traffic.open(seconds, rate).percentile_ms(50))
    case = "p50 of a cold BatchGetItem of 100, beside a warm one"
    yield _of_turns(case, "at most 1.5", cold, warm, MILLISECONDS)


def warm_key(run: DiskRun) -> Iterator[Line]:
    """The other traffic has half the greatest cold rate on both sides."""
    rate, seconds = run.greatest_get_rate(is_cold=True) / 2, run.lengths.latencies
    one_key, found = run.traffic(lambda _: strong_get_of(0)), {}
    for is_cold in (False, True):
        others = run.traffic(run.table.strong_get)
        others.sign(int((seconds + OVERHANG_SECONDS) * rate))
        send = partial(others.open, seconds + OVERHANG_SECONDS, rate)
        with run.warm_or_cold(is_cold), meanwhile(send):
            found[is_cold] = one_key.open(seconds, OTHERS_RATE)
    case = f"p99 of a warm key beside {rate:,.0f} cold gets a second, and beside as many warm ones"
    yield of_latencies(case, "at most 1.5", 99, found[True], found[False])


def hanging_read(run: DiskRun) -> Iterator[Line]:
    """Half of the warm key's requests are due while the read hangs."""
    one_key, other = run.traffic(lambda _: strong_get_of(0)), run.traffic(run.table.batch_get)
    send = partial(one_key.open, 2 * HANG_SECONDS, OTHERS_RATE)
    one_key.closed(run.lengths.turn / 4, clients=1)
    without = send()
    with meanwhile(send) as beside, contextlib.ExitStack() as waiting, run.volume.hanging(1):
        waiting.enter_context(meanwhile(partial(other.open, 0, 1)))
        time.sleep(HANG_SECONDS - HEAD_START_SECONDS)
    case = f"p99 of a warm key while another read hangs for {HANG_SECONDS} s, and without"
    yield of_latencies(case, "", 99, beside[0], without)


def scan(run: DiskRun) -> Iterator[Line]:
    others, seconds = run.traffic(run.table.strong_get), run.lengths.latencies
    without, beside, pages = [], [], []
    for _ in range(2):
        scanner = run.traffic(run.table.scan_page)
        send = partial(scanner.closed, seconds / 2 + OVERHANG_SECONDS, 1, SCAN_PAGES_GUESS)
        with run.volume.cold():
            without.append(others.open(seconds / 2, OTHERS_RATE))
            with meanwhile(send) as scanned:
                beside.append(others.open(seconds / 2, OTHERS_RATE))
        pages += scanned
    rate = together(pages).operations_per_second
    for percent, aim in ((50, "at most 1.5"), (99, "at most 2")):
        case = f"others' p{percent} beside a Scan ({rate:.1f} pages a second), and without"
        yield of_latencies(case, aim, percent, together(beside), together(without))


def tail(run: DiskRun) -> Iterator[Line]:
    traffic = run.traffic(run.table.strong_get)
    for is_cold, word in TEMPERATURES.items():
        rate = run.greatest_get_rate(is_cold) / 10
        with run.warm_or_cold(is_cold):
            found = traffic.open(run.lengths.latencies, rate)
        case = f"p99 over p50 of {word} gets at a tenth of the greatest rate ({rate:,.0f}/s)"
        yield line(case, "at most 3", found.percentile_ms(99), found.percentile_ms(50))


def latency_over_load(run: DiskRun) -> Iterator[Line]:
    """It yields nothing: its points are for the picture."""
    traffic, seconds = run.traffic(run.table.strong_get), run.lengths.latencies / 4
    for is_cold in TEMPERATURES:
        for share in SHARES_OF_GREATEST_RATE:
            rate = share * run.greatest_get_rate(is_cold)
            with run.warm_or_cold(is_cold):
                found = traffic.open(seconds, rate)
            run.points.append(Point(is_cold, rate, *map(found.percentile_ms, (50, 99))))
    yield from ()


def ycsb_workloads(run: DiskRun) -> Iterator[Line]:
    draw = ycsb.zipfian(run.table.items)
    for name, share in ycsb.UPDATES.items():
        traffic = run.traffic(partial(_ycsb_request, draw, share))
        with run.volume.cold():
            traffic.closed(run.lengths.turn / 2)
            rate = traffic.closed(2 * run.lengths.turn).operations_per_second / 2
            alone = traffic.closed(run.lengths.turn, clients=1).percentile_ms(50)
            half = traffic.open(run.lengths.latencies, rate)
        for percent, aim in ((50, "at most 2"), (99, "at most 10")):
            case = f"YCSB {name}, cold, at half its greatest rate ({rate:,.0f}/s): p{percent}"
            yield line(f"{case} over one client's p50", aim, half.percentile_ms(percent), alone)
    run.stop()  # Its write buffers hold many items by now, which no later read would find cold.


def _ycsb_request(
    draw: Callable[[random.Random], int], updates: float, chance: random.Random
) -> Request:
    return ycsb.request(key(draw(chance)), updates, chance)


def bytes_read(run: DiskRun) -> Iterator[Line]:
    """No cache is under 8 MiB, so 400 times the cache takes 3.3 million items."""
    usual, large = run.data_over_cache(), run.data_over_cache(LARGE_DATA_OVER_CACHE)
    run.prepare(run.restart())  # A server that has run for some minutes may count its items.
    few = _kilobytes_of_a_get(run)
    case = "bytes read for a cold get"
    if large < 2 * DATA_OVER_CACHE:
        case += f" at {usual:.0f} times the block cache, beside an item's (too few items for 400)"
        yield line(case, "", few, 1.0, KILOBYTES)
        return
    run.prepare(run.restart(data_over_cache=LARGE_DATA_OVER_CACHE))
    many = _kilobytes_of_a_get(run)
    run.stop()
    case += f" at {large:.0f} times the block cache, beside {usual:.0f} times"
    yield line(case, "at most 2", many, few, KILOBYTES)


def _kilobytes_of_a_get(run: DiskRun) -> float:
    """The delay changes nothing of what is read, and without it the cache fills sooner."""
    traffic = run.traffic(run.table.strong_get)
    traffic.closed(run.lengths.latencies / 2)
    before = run.volume.bytes_read
    count = len(traffic.closed(run.lengths.turn).latencies)
    return (run.volume.bytes_read - before) / count / 1000


def restart(run: DiskRun) -> Iterator[Line]:
    """Warm, so that a slow volume does not hide how much a node wants to read."""
    run.stop()
    before, seconds = run.volume.bytes_read, run.lengths.restart
    ends_at, server = time.monotonic() + seconds, run.restart()
    time.sleep(max(0, ends_at - time.monotonic()))
    read = run.volume.bytes_read - before
    case = f"read in the first {seconds:.0f} s of a restart, of all that is stored"
    yield line(case, "at most 0.01", read / 1e6, run.stored_bytes / 1e6, "{:,.1f} MB")
    run.prepare(server)


def line(case: str, aim: str, own: float, beside: float, form: str = MILLISECONDS) -> Line:
    return Line(case, own / beside, aim, (form.format(own), form.format(beside)))


def of_latencies(case: str, aim: str, percent: int, own: Outcome, beside: Outcome) -> Line:
    return line(case, aim, own.percentile_ms(percent), beside.percentile_ms(percent))


def _cold_rate(run: DiskRun, name: str, aim: str, maker: Maker) -> Line:
    warm, cold = run.greatest_rates(maker)
    return _of_turns(f"cold beside warm, greatest rate: {name}", aim, cold, warm, RATE)


def _of_turns(case: str, aim: str, own: list[float], beside: list[float], form: str) -> Line:
    ratio = statistics.median(a / b for a, b in zip(own, beside, strict=True))
    figures = form.format(statistics.median(own)), form.format(statistics.median(beside))
    return Line(case, ratio, aim, figures)
