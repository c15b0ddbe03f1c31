"""Under too much load a gateway serves on, refuses late, and stays within its memory."""

import asyncio
import itertools
from collections import Counter
from functools import partial

import pytest

from stator_node.api import admission
from stator_node.api.admission import UNDER_WAY_MAX, WAITING_MAX, WAITING_MIN, Admission, Waiter
from stator_node.api.http.limits import HttpLimits
from stator_node.api.weights import LIGHT, PAGE, Weight
from support import virtual_time
from support.api import http_wire

MB = 1_048_576
LOAD_BYTES = admission.SPARE_BYTES_DEFAULT // 4
WAIT_SECONDS = admission.WAIT_TICKS * admission.TICK_SECONDS


class Pool:
    """Behind an admission: it serves so many requests a second, one after the other.

    It never answers one for the table `Stuck`.
    """

    def __init__(self, rate):
        self.admission, self.loop, self.rate = Admission(), asyncio.get_running_loop(), rate
        self.begun, self.refused, self.waits, self.answered_after = [], [], {}, []
        self.under_way = self.under_way_most = self.waiting_most = 0
        self.patience = None  # seconds after which a client gives up
        self._numbers, self._free_at = itertools.count(), 0.0

    def send(self, table="Flood", weight=LIGHT, size=100):
        request, since = (table, next(self._numbers)), self.loop.time()
        begin = partial(self._begin, request, weight, since)
        if (under_way := self.admission.room("http", weight)) is not None:
            begin(under_way)
            return
        waiter = Waiter(size, weight, begin, partial(self._refuse, request, since))
        self.admission.enqueue(("PutItem", table.encode(), "http"), waiter)
        if self.patience is not None:
            self.loop.call_later(self.patience, self.admission.withdraw, waiter)
        self.waiting_most = max(self.waiting_most, self.admission.waiting)

    async def offer(self, rate, seconds, table="Flood", step=0.1, **how):
        for _ in range(int(seconds / step)):
            for _ in range(int(rate * step)):
                self.send(table, **how)
            await asyncio.sleep(step)

    async def until_idle(self):
        while self.admission.room() is None or self.under_way:  # noqa: ASYNC110  # virtual time
            await asyncio.sleep(0.1)

    def begun_of(self, table):
        return Counter(table for table, _ in self.begun)[table]

    def _refuse(self, request, since):
        self.refused.append(request)
        self.waits[request] = self.loop.time() - since

    def _begin(self, request, weight, since, under_way):
        self.begun.append(request)
        self.waits[request] = self.loop.time() - since
        under_way.add(request, weight)
        if request[0] != "Stuck":
            self.under_way += 1
            self.under_way_most = max(self.under_way_most, self.under_way)
            self._free_at = max(self._free_at, self.loop.time()) + 1 / self.rate
            self.loop.call_at(round(self._free_at, 2), self._end, request, since, under_way)

    def _end(self, request, since, under_way):
        self.under_way -= 1
        self.answered_after.append(self.loop.time() - since)
        under_way.discard(request)


@pytest.fixture(autouse=True)
def few_polls(monkeypatch):
    monkeypatch.setattr(admission, "POLL_SECONDS", 0.02)


def on_pool(rate):
    async def run(test):
        await test(Pool(rate))

    return lambda test: lambda: virtual_time.run(run(test))


@on_pool(rate=1_000)
async def test_at_twice_the_load_all_is_served_in_order_until_the_wait_is_too_long(pool):
    await pool.offer(2_000, 6)
    assert not pool.refused
    assert pool.admission.late == pytest.approx(sum(wait > 1 for wait in pool.waits.values()), 0.1)
    await pool.offer(2_000, 6)
    answered, refused = len(pool.answered_after), len(pool.refused)
    await pool.offer(2_000, 2)

    assert len(pool.answered_after) - answered == pytest.approx(2_000, rel=0.02)
    assert len(pool.refused) - refused == pytest.approx(2_000, rel=0.1)
    assert min(pool.waits[request] for request in pool.refused) >= WAIT_SECONDS
    assert max(pool.waits.values()) < WAIT_SECONDS + 0.3
    assert pool.under_way_most <= 2 * UNDER_WAY_MAX
    await pool.until_idle()
    assert pool.admission.shed == len(pool.refused)
    assert pool.begun == sorted(pool.begun)
    assert sorted(pool.begun + pool.refused) == [("Flood", number) for number in range(28_000)]


@on_pool(rate=1_000)
async def test_clients_that_give_up_after_a_second_still_get_all_that_can_be_served(pool):
    pool.patience = 1.0
    await pool.offer(2_000, 6, step=0.02)
    pool.answered_after.clear()
    await pool.offer(2_000, 2, step=0.02)

    assert sum(seconds < 1.0 for seconds in pool.answered_after) == pytest.approx(2_000, rel=0.02)


@on_pool(rate=1_000)
async def test_one_client_that_gives_up_starves_nobody(pool):
    await pool.offer(30_000, 0.1)
    pool.patience = 0.5
    pool.send()
    pool.patience = None
    await pool.offer(1_000, 8)

    assert (pool.admission.shed, pool.refused) == (1, [])


@on_pool(rate=100)
async def test_refusals_do_not_pile_up_for_clients_that_send_on_without_waiting(pool):
    await pool.offer(40_000, 1)

    assert pool.waiting_most == 2 * WAITING_MAX
    assert pool.refused == sorted(set(pool.refused))


@on_pool(rate=1_000)
async def test_a_burst_is_served_as_far_as_it_may_wait(pool):
    pool.rate = 10_000
    for _ in range(admission.BEGUN_PER_TURN_MAX + WAITING_MAX + 30):
        pool.send()
    await pool.until_idle()

    assert len(pool.refused) == 30
    assert min(pool.waits[request] for request in pool.refused) >= WAIT_SECONDS


@on_pool(rate=1_000)
async def test_waiting_bodies_are_bounded_and_a_neighbours_still_finds_room(pool):
    for _ in range(2_000):
        pool.send(size=MB // 8)
    pool.send("Quiet", size=MB // 8)
    await pool.until_idle()

    assert pool.begun_of("Flood") == admission.BEGUN_PER_TURN_MAX + 8 * LOAD_BYTES // MB
    assert pool.begun_of("Quiet") == 1


@on_pool(rate=1_000)
async def test_a_pause_of_the_process_is_no_overload(pool):
    await pool.offer(30_000, 0.1)
    pool.rate, pool.loop.jumping.now = 20_000, pool.loop.time() + 60
    await pool.offer(10_000, 0.5)

    assert pool.waiting_most > 2 * WAITING_MIN
    assert not pool.refused


@on_pool(rate=1_000)
async def test_few_are_never_refused_however_slowly_they_are_served(pool):
    for _ in range(10):  # None is ever answered.
        while pool.admission.waiting < WAITING_MIN and not pool.refused:
            pool.send("Stuck")
        await asyncio.sleep(0.7)

    assert not pool.refused


@on_pool(rate=1_000)
async def test_a_neighbour_passes_a_table_whose_requests_are_refused(pool):
    await asyncio.gather(pool.offer(180_000, 0.1, "Stuck"), pool.offer(50, 6, "Quiet"))

    assert {table for table, _ in pool.refused} == {"Stuck"}
    assert max(wait for (table, _), wait in pool.waits.items() if table == "Quiet") == 0


@pytest.mark.parametrize("weight", [Weight(32 * MB), Weight(0, 16 * MB), Weight(MB), PAGE])
def test_so_many_bytes_are_under_way_and_the_other_requests_follow(weight):
    async def main():
        pool = Pool(rate=50)
        for _ in range(300):
            pool.send(weight=weight)
        await pool.until_idle()

        assert pool.under_way_most - LOAD_BYTES // weight.bytes in (0, 1)
        assert (len(pool.begun), pool.refused) == (300, [])
        assert pool.admission.load.medium_bytes == pool.admission.load.heavy_bytes == 0

    virtual_time.run(main())


@on_pool(rate=1_000)
async def test_stuck_batches_keep_their_room_and_hold_up_nobody_else(pool):
    batch = Weight(8 * MB)
    await pool.offer(100, 3, "Stuck", weight=batch)
    assert pool.begun_of("Stuck") == LOAD_BYTES // batch.bytes + 1

    for weight in (LIGHT, PAGE, batch):
        await pool.offer(20, 0.5, "Quiet", weight=weight)
    assert pool.begun_of("Quiet") == 30


@on_pool(rate=1_000)
async def test_pages_that_wait_for_an_election_let_further_ones_begin(pool):
    await pool.offer(500, 0.5, "Stuck", weight=PAGE)
    await asyncio.sleep(1)

    assert pool.begun_of("Stuck") == 250


@on_pool(rate=1_000)
async def test_during_an_outage_the_pages_of_other_partitions_do_not_wait(pool):
    await pool.offer(2_000, 1, "Stuck", weight=PAGE)

    assert pool.begun_of("Stuck") > UNDER_WAY_MAX


@on_pool(rate=1_000)
async def test_stuck_batches_of_reads_on_many_tables_hold_up_no_other_table(pool):
    batch = Weight(0, 16 * MB)
    for number in range(20):
        waiter = Waiter(1, batch, lambda under_way: under_way.add(object(), batch), pytest.fail)
        pool.admission.enqueue(("BatchGetItem", b"%d" % number, "http"), waiter)
    await asyncio.sleep(1)
    await pool.offer(20, 0.5, "Quiet", weight=batch)

    assert pool.begun_of("Quiet") == 10


@on_pool(rate=1_000)
async def test_queries_that_wait_for_an_index_leave_their_room_to_others(pool):
    pool.admission.load.idle_pages = lambda: pool.begun_of("Stuck")
    for table in ["Stuck"] * 400 + ["Quiet"]:
        pool.send(table, PAGE)

    assert (len(pool.begun), pool.admission.waiting) == (401, 0)


async def flooded(served, held, clients):
    """Return clients of which two have a request under way, and the others one that waits."""
    taken = [await served.connect() for _ in range(clients)]
    for count, client in enumerate(taken, 1):
        await client.send(http_wire.request("GetItem"))
        await http_wire.until(lambda n=count: len(held.pending) == min(n, 2))
        await http_wire.until(lambda n=count: served.endpoint.admission.waiting == max(0, n - 2))
    return taken


@pytest.fixture
def held(monkeypatch):
    monkeypatch.setattr(admission, "UNDER_WAY_MAX", 1)
    monkeypatch.setattr(admission, "STALL_TICKS", -1)
    monkeypatch.setattr(admission, "TICK_SECONDS", 0.002)
    return http_wire.Held()


def test_over_http_a_refusal_is_a_throttle_and_the_connection_goes_on(held, monkeypatch):
    monkeypatch.setattr(admission, "WAITING_MAX", 1)
    executor = http_wire.ScriptedExecutor(GetItem=held)

    async def main():
        async with http_wire.serving(executor) as served:
            taken, late = await flooded(served, held, 3), await served.connect()

            refusal = await late.ask(http_wire.request("GetItem"))
            assert refusal.error[:2] == (400, "ThrottlingException")
            probe = http_wire.request(body=b"", method="GET", without=("x-amz-target",))
            assert (await late.ask(probe)).status == 200
            assert (len(executor.calls), served.endpoint.admission.shed) == (2, 1)

            for number in (1, 2, 0):
                await http_wire.until(lambda n=number: len(held.pending) > n)
                held.pending[number].resolve(b'{"n":%d}' % number)
                assert (await taken[number].reply()).json == {"n": number}
            assert (await late.ask(http_wire.request("PutItem"))).status == 200

    http_wire.run(main())


@pytest.mark.parametrize("leave", ["close", "abort"])
def test_the_request_of_a_client_that_has_left_is_never_begun(held, leave):
    async def main():
        async with http_wire.serving(http_wire.ScriptedExecutor(GetItem=held)) as served:
            *_, leaving = await flooded(served, held, 3)
            await asyncio.sleep(0.02)
            getattr(leaving.writer.transport, leave)()
            await http_wire.until(lambda: served.endpoint.connections == 2)

            assert served.endpoint.admission.waiting == 0
            for pending in held.pending:
                pending.resolve(b"{}")
            await asyncio.sleep(0.05)
            assert len(held.pending) == 2

    http_wire.run(main())


def test_a_flood_that_has_all_connections_makes_way_for_a_new_client(held):
    async def main():
        executor = http_wire.ScriptedExecutor(GetItem=held)
        async with http_wire.serving(executor, limits=HttpLimits(connections_max=4)) as served:
            _, _, oldest, _ = await flooded(served, held, 4)

            assert (await (await served.connect()).ask(http_wire.request("PutItem"))).status == 200
            assert (await oldest.reply()).error[:2] == (400, "ThrottlingException")
            assert served.endpoint.connections == 4
            for number in range(3):
                await http_wire.until(lambda n=number: len(held.pending) > n)
                held.pending[number].resolve(b"{}")

    http_wire.run(main())


@on_pool(rate=1e9)
async def test_while_grpc_has_a_backlog_requests_begin_in_proportion_to_its_calls(pool):
    unary = []
    for _ in range(3 * admission.ROUND_CALLS):
        pool.admission.note_backlog()
        waiter = Waiter(1, LIGHT, unary.append, pytest.fail)
        pool.admission.enqueue(("PutItem", b"Flood", "unary"), waiter)
        for _ in range(30):
            pool.send()
        await asyncio.sleep(0)

    assert len(unary) == 3 * admission.UNARY_PER_ROUND
    assert len(pool.begun) == 3 * admission.OTHERS_PER_ROUND
    pool.admission.end_backlog()
    await asyncio.sleep(0)
    assert len(unary) == 3 * admission.ROUND_CALLS
    await pool.until_idle()
    assert len(pool.begun) == 90 * admission.ROUND_CALLS


@on_pool(rate=1e9)
async def test_a_backlog_that_does_not_move_holds_up_no_request_by_http(pool):
    pool.admission.note_backlog()
    pool.send()
    await asyncio.sleep(1.5 * admission.POLL_SECONDS)

    assert len(pool.begun) == 1


@on_pool(rate=1e9)
async def test_beside_a_streams_batches_turns_are_short_only_for_http(pool):
    async def begun_at_once(way):
        await asyncio.sleep(0)
        return sum(pool.admission.room(way) is not None for _ in range(1_000))

    pool.admission.note_batch(admission.BATCH_CALLS_MIN - 1)
    assert await begun_at_once("http") == 512
    pool.admission.note_batch(admission.BATCH_CALLS_MIN)
    assert (await begun_at_once("http"), await begun_at_once("stream")) == (43, 512)
    for _ in range(200):
        pool.send()
    await asyncio.sleep(0)
    assert len(pool.begun) == 43
    await asyncio.sleep(1)
    assert await begun_at_once("http") == 512


@on_pool(rate=1)
async def test_only_a_stuck_table_gives_up_the_room_of_its_large_requests(pool):
    arrivals, batch = pool.admission.arrivals, Weight(LOAD_BYTES)
    for table in ("Slow", "Stuck"):
        for _ in range(10):
            pool.send(table, batch, size=10 * MB)
        await asyncio.sleep(3)
        assert not pool.refused
        claim = arrivals.claim(MB, list)
        assert claim.granted_at is None
        await asyncio.sleep(0.2 if table == "Stuck" else 10)
        assert claim.granted_at is not None and bool(pool.refused) == (table == "Stuck")
        arrivals.release(claim)
