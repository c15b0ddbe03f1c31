"""Partition calls: whom they ask, what they try again, and when they give up."""

from __future__ import annotations

import asyncio
import inspect
from collections.abc import Awaitable, Callable
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Any

import pytest

from stator_core import errors
from stator_core.errors import (
    ConditionalCheckFailedException,
    DynamoDBError,
    InternalServerError,
    ResourceNotFoundException,
    ServiceUnavailable,
)
from stator_core.model.keys.key_format import HASH_SPACE
from stator_core.services import ServiceError
from stator_node.engine.cluster_client.catalog_copy import CatalogCopy
from stator_node.engine.cluster_client.hedges import (
    HEDGE_LOOK_SECONDS,
    HEDGE_SECONDS,
    HEDGES_SAVED_MAX,
    Hedges,
)
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.cluster_client.partition_call import (
    REQUEST_SECONDS_MAX,
    TOTAL_SECONDS_MAX,
    PartitionCalls,
    Scattered,
    refusal,
    refused_error,
)
from stator_node.engine.cluster_client.view import ClusterView
from stator_node.engine.transport.frame_format import CURRENT, EVENTUAL, Status
from stator_node.engine.transport.links import Address, Answer
from stator_node.pending import Pending, as_pending
from support.engine.scripted_links import (
    NODES,
    OK,
    LoopClock,
    ScriptedLinks,
    SentRequest,
    music,
    partition,
    redirect,
    replica,
    reports,
)
from support.virtual_time import run

HALF = HASH_SPACE // 2
UNAVAILABLE = Answer(Status.UNAVAILABLE, b"")
UNKNOWN = Answer(Status.UNKNOWN, b"")
TABLE = music()


@dataclass
class Gateway:
    """A view of one partition that n2 leads, and calls over it; the gateway stands in z3."""

    links: ScriptedLinks = field(default_factory=ScriptedLinks)

    async def start(self) -> Gateway:
        clock = LoopClock()
        self.view = ClusterView(self.links, clock, "z3")  # type: ignore[arg-type]
        for number, node_id in enumerate(NODES, 1):
            self.view.join(node_id, f"z{number}", Address("127.0.0.1", number))
        led = replica(TABLE, partition(TABLE), leads=True, term=5)
        self.links.answer = reports({"n1": [], "n2": [led], "n3": []})
        await self.view.poll()
        self.links.asked.clear()
        self.partition_calls = PartitionCalls(self.view, clock, lambda: 0.5)
        return self

    def say(self, *answers: Answer | None) -> None:
        """The next requests are answered so, one by one, and all later ones like the last."""
        rest = list(answers)
        self.links.answer = lambda _: rest.pop(0) if len(rest) > 1 else rest[0]

    def put(self, *places: int) -> Pending[bytes]:
        return self.partition_calls.send(
            TABLE.identifier, places or (7,), OperationCode.PUT_ITEM, b"{}", is_write=True
        )

    def get(self, *, eventual: bool = False) -> Pending[bytes]:
        return self.partition_calls.send(
            TABLE.identifier, (7,), OperationCode.GET_ITEM, b"{}", eventual=eventual
        )

    @property
    def asked(self) -> list[str]:
        return [each.node_id for each in self.links.asked]


def at_gateway(main: Callable[[Gateway], Awaitable[Any]]) -> Any:
    async def started() -> Any:
        return await main(await Gateway().start())

    return run(started())


def test_the_leader_is_asked_and_its_answer_is_the_answer() -> None:
    async def main(gateway: Gateway) -> None:
        gateway.say(Answer(Status.RESULT, b'{"a": 1}'))
        assert await gateway.put() == b'{"a": 1}'
        (asked,) = gateway.links.asked
        assert (asked.node_id, asked.partition_id, asked.flags) == ("n2", 1, 0)
        assert asked.timeout_seconds <= REQUEST_SECONDS_MAX

    at_gateway(main)


def test_an_eventual_read_goes_to_the_nearest_zone_first_and_then_elsewhere() -> None:
    async def main(gateway: Gateway) -> None:
        gateway.say(UNAVAILABLE, UNKNOWN, OK)
        assert await gateway.get(eventual=True) == b"{}"
        assert gateway.asked[0] == "n3"
        assert len(set(gateway.asked)) == 3
        assert all(asked.flags == EVENTUAL | CURRENT for asked in gateway.links.asked)

    at_gateway(main)


def test_a_slow_answer_is_waited_for_and_nobody_else_is_asked_meanwhile() -> None:
    async def main(gateway: Gateway) -> None:
        gateway.say(None)
        answer = gateway.get()
        await asyncio.sleep(REQUEST_SECONDS_MAX * 0.9)
        assert gateway.asked == ["n2"]
        gateway.say(OK)
        assert await answer == b"{}"

    at_gateway(main)


def test_an_eventual_read_asks_a_second_replica_when_the_first_is_slow() -> None:
    async def main(gateway: Gateway) -> None:
        began = asyncio.get_running_loop().time()
        gateway.say(None, OK)
        assert await gateway.get(eventual=True) == b"{}"
        assert len(gateway.asked) == len(set(gateway.asked)) == 2
        took = asyncio.get_running_loop().time() - began
        assert HEDGE_SECONDS <= took <= HEDGE_SECONDS + 2 * HEDGE_LOOK_SECONDS
        await asyncio.sleep(2 * TOTAL_SECONDS_MAX)  # The slow one is heard of, and nobody cares.
        assert len(gateway.asked) == 2

    at_gateway(main)


class CountingClock(LoopClock):
    readings = 0

    def monotonic(self) -> float:
        self.readings += 1
        return super().monotonic()


def test_quick_eventual_reads_wake_the_gateway_only_when_a_hedge_could_be_due() -> None:
    async def main(gateway: Gateway) -> None:
        clock, calls = CountingClock(), gateway.partition_calls
        calls.hedges = Hedges(clock, calls.loop, HEDGE_SECONDS, saved_max=1)
        gateway.say(OK)
        reads = []
        for _ in range(500):
            reads.append(gateway.get(eventual=True))
            await asyncio.sleep(0.002)
        await asyncio.gather(*reads)
        assert 0 < clock.readings <= 1.1 / HEDGE_SECONDS

    at_gateway(main)


@pytest.mark.parametrize("late", [OK, UNKNOWN])
def test_of_two_replicas_that_were_asked_the_first_result_counts(late: Answer) -> None:
    async def main(gateway: Gateway) -> None:
        gateway.say(None, UNAVAILABLE, late, OK)
        assert await gateway.get(eventual=True) == b"{}"

    at_gateway(main)


def test_a_read_that_pauses_between_tries_asks_no_second_replica() -> None:
    async def main(gateway: Gateway) -> None:
        gateway.say(UNAVAILABLE)
        tries = []
        for eventual in (False, True):
            gateway.links.asked.clear()
            with pytest.raises(ServiceUnavailable):
                await gateway.get(eventual=eventual)
            tries.append(len(gateway.asked))
        assert tries[0] == tries[1]

    at_gateway(main)


def test_second_requests_are_few_where_everybody_is_slow() -> None:
    async def main(gateway: Gateway) -> None:
        gateway.say(None)
        reads = 200
        for _ in range(reads):
            gateway.get(eventual=True)
        await asyncio.sleep(REQUEST_SECONDS_MAX / 2)
        assert reads < len(gateway.asked) <= reads + HEDGES_SAVED_MAX

    at_gateway(main)


def test_a_redirect_is_followed_at_once_to_the_leader_that_it_names() -> None:
    async def main(gateway: Gateway) -> None:
        began = asyncio.get_running_loop().time()
        gateway.say(redirect(partition(TABLE), "n1", term=6), OK)
        await gateway.put()
        assert gateway.asked == ["n2", "n1"]
        assert asyncio.get_running_loop().time() == began
        await gateway.put()
        assert gateway.asked == ["n2", "n1", "n1"]

    at_gateway(main)


def test_replicas_that_redirect_in_a_circle_are_not_asked_without_a_pause() -> None:
    async def main(gateway: Gateway) -> None:
        def answer(asked: SentRequest) -> Answer:
            other = "n1" if asked.node_id == "n2" else "n2"
            return redirect(partition(TABLE), other, term=5 + len(gateway.asked))

        gateway.links.answer = answer
        with pytest.raises(ServiceUnavailable):
            await gateway.put()
        assert len(gateway.asked) < 100

    at_gateway(main)


def test_what_was_not_begun_is_tried_until_the_time_is_up() -> None:
    async def main(gateway: Gateway) -> None:
        began = asyncio.get_running_loop().time()
        gateway.say(UNAVAILABLE)
        with pytest.raises(ServiceUnavailable):
            await gateway.put()
        passed = asyncio.get_running_loop().time() - began
        assert TOTAL_SECONDS_MAX <= passed < TOTAL_SECONDS_MAX + 1.0
        assert set(gateway.asked) == set(NODES)
        assert len(gateway.asked) < 100

    at_gateway(main)


def test_a_write_with_an_unknown_outcome_is_never_sent_again() -> None:
    async def main(gateway: Gateway) -> None:
        gateway.say(UNKNOWN)
        with pytest.raises(InternalServerError, match="may or may not"):
            await gateway.put()
        assert gateway.asked == ["n2"]
        gateway.say(OK)
        await gateway.put()
        assert gateway.asked[1] != "n2" or gateway.view.leader(partition(TABLE)) is None

    at_gateway(main)


@pytest.mark.parametrize("miss", [UNAVAILABLE, UNKNOWN])
@pytest.mark.parametrize("leads, believed", [(True, "n2"), (False, None)])
def test_an_idle_leader_that_did_not_serve_is_believed_again_by_its_next_report(
    miss: Answer, leads: bool, believed: str | None
) -> None:
    """The supervisor sends its actions to no other node, so the partition would never get one."""

    async def main(gateway: Gateway) -> None:
        gateway.say(miss, OK)
        with suppress(InternalServerError):
            await gateway.put()
        assert gateway.view.leader(partition(TABLE)) is None

        said = replica(TABLE, partition(TABLE), leads=leads, term=5)
        gateway.links.answer = reports({"n1": [], "n2": [said], "n3": []})
        await gateway.view.poll()
        assert gateway.view.leader(partition(TABLE)) == believed

    at_gateway(main)


def test_a_write_that_nobody_answers_ends_as_unknown_in_bounded_time() -> None:
    async def main(gateway: Gateway) -> None:
        gateway.say(None)
        began = asyncio.get_running_loop().time()
        with pytest.raises(InternalServerError):
            await gateway.put()
        assert asyncio.get_running_loop().time() - began <= REQUEST_SECONDS_MAX + 0.1
        assert gateway.asked == ["n2"]

    at_gateway(main)


@pytest.mark.parametrize("has_begun", [True, False])
def test_a_call_ends_soon_after_the_last_replica_of_its_table_has_gone(has_begun):
    async def main(gateway):
        gateway.say(UNAVAILABLE)
        call = has_begun and gateway.get()
        nothing = reports({each: [] for each in NODES})
        gateway.links.answer = lambda it: nothing(it) if it.partition_id == 0 else UNAVAILABLE
        await gateway.view.poll()

        with pytest.raises(ServiceUnavailable, match="any more"):
            async with asyncio.timeout(1):
                await (call or gateway.get())

    at_gateway(main)


def test_a_call_ends_soon_although_a_silent_pod_has_not_reported_its_tables_end():
    async def main(gateway):
        gateway.say(UNAVAILABLE)
        call = gateway.get()
        nothing, silent = reports({each: [] for each in NODES}), "n2"
        gateway.links.answer = lambda it: (
            nothing(it) if it.partition_id == 0 and it.node_id != silent else UNAVAILABLE
        )
        gateway.view.nodes[silent].heard_at = None
        await gateway.view.poll()

        with pytest.raises(ServiceUnavailable, match="any more"):
            async with asyncio.timeout(1):
                await call

    at_gateway(main)


def test_a_read_with_an_unknown_outcome_is_asked_elsewhere() -> None:
    async def main(gateway: Gateway) -> None:
        gateway.say(UNKNOWN, OK)
        assert await gateway.get() == b"{}"
        assert len(gateway.asked) == 2

    at_gateway(main)


def test_reads_that_nobody_answers_end_in_bounded_time() -> None:
    async def main(gateway: Gateway) -> None:
        gateway.say(None)
        began = asyncio.get_running_loop().time()
        with pytest.raises(ServiceUnavailable):
            await gateway.get()
        assert asyncio.get_running_loop().time() - began < TOTAL_SECONDS_MAX + 1.0

    at_gateway(main)


def test_a_table_without_partitions_is_waited_for() -> None:
    async def main(gateway: Gateway) -> None:
        gateway.say(OK)
        maps, gateway.view.maps = gateway.view.maps, {}
        answer = gateway.put()
        await asyncio.sleep(1.0)
        assert not answer.done
        gateway.view.maps = maps
        assert await answer == b"{}"
        gateway.view.maps = {}
        with pytest.raises(ServiceUnavailable):
            await gateway.put()

    at_gateway(main)


def test_a_call_for_several_places_is_not_sent_where_one_of_them_is_not_held() -> None:
    async def main(gateway: Gateway) -> None:
        left = partition(TABLE, 1, 0, HALF, range_epoch=2)
        gateway.say(redirect(left, "n2", term=5), OK)
        with pytest.raises(Scattered):
            await gateway.put(7, HALF + 7)
        assert gateway.asked == ["n2"]
        await gateway.put(7, 8)
        assert gateway.asked == ["n2", "n2"]

    at_gateway(main)


def test_an_error_of_the_partition_is_the_answer() -> None:
    async def main(gateway: Gateway) -> None:
        refused = ConditionalCheckFailedException("no", Item={"pk": {"S": "a"}})
        gateway.say(Answer(Status.REFUSED, refusal(refused)))
        with pytest.raises(ConditionalCheckFailedException) as raised:
            await gateway.put()
        assert raised.value.body() == refused.body()
        assert gateway.asked == ["n2"]

    at_gateway(main)


EVERY_ERROR = [
    kind
    for kind in vars(errors).values()
    if inspect.isclass(kind) and issubclass(kind, DynamoDBError) and kind is not DynamoDBError
]


@pytest.mark.parametrize("kind", EVERY_ERROR, ids=lambda kind: kind.__name__)
def test_every_error_comes_through_the_wire_as_itself(kind: type[DynamoDBError]) -> None:
    for error in (kind("text", Reasons=[1]), kind()):
        again = refused_error(refusal(error))
        assert type(again) is kind
        assert again.body() == error.body()


def test_an_error_of_another_service_keeps_its_name_code_and_status() -> None:
    again = refused_error(refusal(ServiceError("ValidationException", "text", "Code", 404)))

    assert isinstance(again, ServiceError)
    assert (again.name(), again.message) == ("ValidationException", "text")
    assert (again.code, again.status) == ("Code", 404)


@pytest.mark.parametrize("name", ["Any", "SERVICE_PREFIX", "NotKnownYet", "DynamoDBErrors"])
def test_an_error_that_this_version_does_not_know_is_an_internal_one(name: str) -> None:
    error = refused_error(b'{"name":"%s","message":"text","members":{}}' % name.encode())

    assert type(error) is InternalServerError
    assert error.message == "text"


def aged(milliseconds: int) -> Answer:
    return Answer(Status.UNAVAILABLE, b'{"age":%d}' % milliseconds)


def test_a_replica_that_may_be_old_is_passed_over_for_the_leader() -> None:
    async def main(gateway: Gateway) -> None:
        gateway.say(aged(9_000), OK)
        await gateway.get(eventual=True)
        assert (gateway.asked, gateway.view.old_reads) == (["n3", "n2"], 0)

    at_gateway(main)


def test_without_a_current_replica_the_least_old_one_is_read_and_counted() -> None:
    async def main(gateway: Gateway) -> None:
        gateway.say(aged(9_000), UNAVAILABLE, aged(4_000), OK)
        await gateway.get(eventual=True)
        assert (gateway.asked, gateway.view.old_reads) == (["n3", "n2", "n1", "n1"], 1)
        assert gateway.links.asked[-1].flags == EVENTUAL

    at_gateway(main)


def test_an_age_is_found_wherever_it_stands_in_the_answer() -> None:
    async def main(gateway: Gateway) -> None:
        younger = Answer(Status.UNAVAILABLE, b'{"reason": "new", "age": 4000}')
        gateway.say(aged(9_000), UNAVAILABLE, younger, OK)
        await gateway.get(eventual=True)
        assert (gateway.asked, gateway.view.old_reads) == (["n3", "n2", "n1", "n1"], 1)

    at_gateway(main)


def test_an_error_is_found_whatever_the_order_of_its_members() -> None:
    async def main(gateway: Gateway) -> None:
        body = b'{"members":{},"message":"text","name":"ValidationException"}'
        gateway.say(Answer(Status.UNAVAILABLE, body))
        with pytest.raises(errors.ValidationException, match="text"):
            await gateway.put()

    at_gateway(main)


@pytest.mark.parametrize("body", [b"the disk refuses", b'["age"]', b'{"reason":"name"}'])
def test_any_other_answer_that_was_not_begun_is_retried(body: bytes) -> None:
    async def main(gateway: Gateway) -> None:
        gateway.say(Answer(Status.UNAVAILABLE, body), OK)
        assert await gateway.put() == OK.body

    at_gateway(main)


def with_catalog(gateway, records):
    """A read of the catalog finds these records, or fails if they are None."""

    def read():
        if records is None:
            failed = Pending()
            failed.fail(ServiceUnavailable("no catalog"))
            return failed
        gateway.view.learn_catalog(CatalogCopy(records, 9))
        return as_pending(None)

    gateway.partition_calls.read_catalog = read


DENIED = Answer(Status.REFUSED, refusal(ResourceNotFoundException("no table here")))
AFTER_A_DELETION = [
    ([], ResourceNotFoundException),
    ([music(9)], ServiceUnavailable),
    (None, ServiceUnavailable),
]


@pytest.mark.parametrize("has_replicas", [True, False])
@pytest.mark.parametrize("records, error", AFTER_A_DELETION)
def test_the_catalog_answers_for_a_table_that_its_partitions_lack(records, error, has_replicas):
    async def main(gateway):
        with_catalog(gateway, records)
        gateway.say(DENIED if has_replicas else UNAVAILABLE)
        put = gateway.put()
        if not has_replicas:
            gateway.links.answer = reports({each: [] for each in NODES})
            await gateway.view.poll()
        with pytest.raises(error):
            await asyncio.wait_for(put, 1.0)

    at_gateway(main)


def test_a_partition_that_denies_a_table_of_the_catalog_is_asked_again():
    async def main(gateway):
        with_catalog(gateway, [TABLE])
        gateway.say(DENIED, Answer(Status.RESULT, b"{}"))
        assert await gateway.put() == b"{}"

    at_gateway(main)


def test_a_call_that_has_found_no_partition_does_not_deny_its_names_next_table():
    async def main(gateway):
        gateway.view.learn_catalog(CatalogCopy([TABLE], 0))
        gateway.links.answer = reports({each: [] for each in NODES})
        await gateway.view.poll()
        with_catalog(gateway, [music(9)])

        with pytest.raises(ServiceUnavailable, match="replaced"):
            await gateway.put()

    at_gateway(main)
