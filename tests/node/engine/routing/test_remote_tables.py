"""Table operations that a gateway has executed elsewhere: answers, errors, and nobody there."""

from __future__ import annotations

import asyncio
from typing import Any

import orjson
import pytest

from stator_core.errors import (
    DynamoDBError,
    InternalServerError,
    ResourceInUseException,
    ResourceNotFoundException,
    ServiceUnavailable,
)
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.cluster_client.partition_call import refusal
from stator_node.engine.routing.remote_tables import RemoteTables
from stator_node.engine.tables.lifecycle import OPERATIONS
from stator_node.engine.transport.frame_format import Hello, Status
from stator_node.engine.transport.links import Address, Answer
from stator_node.pending import Pending
from support import virtual_time
from support.one_node import CALLER, Node

SUPERVISOR = Hello("c", "supervisor-1", "gateway", "")
ADDRESS = Address("127.0.0.1", 1)


class AnsweringLinks:
    """Links to a supervisor that gives these answers, and the last one ever after."""

    grace_seconds = 0.0

    def __init__(self, *answers: Answer) -> None:
        self.connected: dict[str, Address] = {}
        self.asked: list[Any] = []
        self._answers = list(answers)

    def connect(self, node_id: str, address: Address) -> None:
        self.connected[node_id] = address

    def is_up(self, node_id: str) -> bool:
        return node_id in self.connected

    def disconnect(self, node_id: str) -> None:
        del self.connected[node_id]

    def request(
        self, node_id: str, partition_id: int, operation: int, flags: int, body: bytes, _: float
    ) -> Pending[Answer]:
        assert operation == OperationCode.TABLE_OPERATION
        assert node_id in self.connected
        self.asked.append(orjson.loads(body))
        pending: Pending[Answer] = Pending()
        pending.resolve(self._answers.pop(0) if self._answers[1:] else self._answers[0])
        return pending


def told(*names: str):
    """Return `own_read` for a gateway that can answer only for these tables."""

    async def own_read(operation, body, _caller):
        return operation.encode() if body["TableName"] in names else None

    return own_read


def ask(
    links: AnsweringLinks, operation: str, *tables: str, joined: bool = True
) -> tuple[bytes, int]:
    """The answer, and how often the gateway looked at the pods before it was given.

    `tables`: those for which the gateway can answer itself.
    """
    looks = 0

    async def run() -> tuple[bytes, int]:
        async def look() -> None:
            nonlocal looks
            looks += 1

        remote = RemoteTables(links, look, told(*tables))  # type: ignore[arg-type]
        if joined:
            remote.joined(SUPERVISOR, ADDRESS)
        body = {"TableName": "Music"}
        answer = remote.operations()[operation](body, CALLER)
        assert isinstance(answer, Pending)
        return await answer, looks

    return virtual_time.run(run())


def test_the_operations_are_those_of_the_table_lifecycle() -> None:
    async def run() -> None:
        assert set(Node().life.operations()) == set(OPERATIONS)

    asyncio.run(run())


def test_an_operation_goes_with_its_body_and_its_caller() -> None:
    links = AnsweringLinks(Answer(Status.RESULT, b"{}"))

    assert ask(links, "ListTables") == (b"{}", 0)
    (asked,) = links.asked
    assert asked["operation"] == "ListTables"
    assert asked["body"] == {"TableName": "Music"}
    assert asked["caller"] == [CALLER.access_key, CALLER.account, CALLER.region, CALLER.endpoint]


def test_who_hears_of_a_table_can_write_to_it() -> None:
    """So the gateway looks at the pods before it says ACTIVE."""
    links = AnsweringLinks(Answer(Status.RESULT, b"{}"))

    assert ask(links, "DescribeTable")[1] == 1


@pytest.mark.parametrize(
    "answer, error",
    [
        (Answer(Status.REFUSED, refusal(ResourceInUseException("taken"))), ResourceInUseException),
        (Answer(Status.UNAVAILABLE, b""), ServiceUnavailable),
        (Answer(Status.UNKNOWN, b""), InternalServerError),
    ],
)
def test_what_is_not_done_is_said_as_dynamodb_says_it(
    answer: Answer, error: type[DynamoDBError]
) -> None:
    with pytest.raises(error):
        ask(AnsweringLinks(answer), "CreateTable")


def test_without_a_supervisor_nothing_is_sent() -> None:
    links = AnsweringLinks(Answer(Status.RESULT, b"{}"))

    with pytest.raises(ServiceUnavailable):
        ask(links, "CreateTable", joined=False)
    assert links.asked == []


def test_a_supervisor_that_moved_is_the_only_one() -> None:
    async def run() -> None:
        async def look() -> None: ...

        links = AnsweringLinks(Answer(Status.RESULT, b"{}"))
        tables = RemoteTables(links, look, told())  # type: ignore[arg-type]
        tables.joined(SUPERVISOR, ADDRESS)
        tables.joined(Hello("c", "supervisor-2", "gateway", ""), ADDRESS)
        assert set(links.connected) == {"supervisor-2"}

    asyncio.run(run())


def test_a_supervisor_of_an_earlier_epoch_is_not_asked() -> None:
    async def run() -> None:
        async def look() -> None: ...

        links, known = AnsweringLinks(Answer(Status.RESULT, b"{}")), [0]
        tables = RemoteTables(links, look, told(), lambda: known[0])
        tables.joined(Hello("c", "second", "gateway", "", epoch=2), ADDRESS)
        tables.joined(Hello("c", "first", "gateway", "", epoch=1), ADDRESS)
        tables.joined(SUPERVISOR, ADDRESS)  # Of a release.
        assert set(links.connected) == {"second"}

        assert tables.has_supervisor()
        known[0] = 3
        assert not tables.has_supervisor()
        with pytest.raises(ServiceUnavailable):
            await tables.answer("DeleteTable", {"TableName": "Music"}, CALLER)
        assert not links.asked
        tables.joined(Hello("c", "third", "gateway", "", epoch=3), ADDRESS)
        assert await tables.answer("DeleteTable", {"TableName": "Music"}, CALLER) == b"{}"

    virtual_time.run(run())


@pytest.mark.parametrize("status", [Status.UNAVAILABLE, Status.UNKNOWN])
def test_while_the_supervisor_is_away_the_gateway_answers_reads(status: Status) -> None:
    links = AnsweringLinks(Answer(status, b""))

    assert ask(links, "DescribeTable", "Music")[0] == b"DescribeTable"
    assert ask(links, "ListTables", "Music", joined=False)[0] == b"ListTables"


def test_a_read_that_the_gateway_cannot_answer_either_gets_503() -> None:
    with pytest.raises(ServiceUnavailable, match="supervisor is unavailable"):
        ask(AnsweringLinks(Answer(Status.UNAVAILABLE, b"")), "DescribeTable", "Films")


def test_what_the_supervisor_refuses_the_pods_are_not_asked() -> None:
    error = refusal(ResourceNotFoundException("gone"))

    with pytest.raises(ResourceNotFoundException, match="gone"):
        ask(AnsweringLinks(Answer(Status.REFUSED, error)), "DescribeTable", "Music")


@pytest.mark.parametrize("operation", ["CreateTable", "DescribeTable"])
def test_a_supervisor_that_is_coming_is_waited_for(operation: str) -> None:
    links = AnsweringLinks(*[Answer(Status.UNAVAILABLE, b"")] * 30, Answer(Status.RESULT, b"{}"))

    assert ask(links, operation)[0] == b"{}"


def test_a_change_whose_outcome_nobody_knows_is_not_sent_again() -> None:
    links = AnsweringLinks(Answer(Status.UNKNOWN, b""), Answer(Status.RESULT, b"{}"))

    with pytest.raises(InternalServerError):
        ask(links, "DeleteTable")
    assert len(links.asked) == 1
