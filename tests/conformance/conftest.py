"""Tables that the tests of one module share; each test keeps to keys of its own.

`make_table` is `create_table` of the upper conftest for a whole module: a table takes longer to
make than most tests run. The tables are deleted when the module is done.

On the tests' own server the clients here sign as a user with a policy, so each request is checked.
With `--zones 3` their reads wait until every replica and index has the writes before them.
With `--through-client`, Stator's Python client sends the calls of every client of boto3.
"""

from __future__ import annotations

import itertools
import json
import os
from collections.abc import Callable, Iterator
from contextlib import closing
from pathlib import Path
from typing import Any

import pytest

from support import blackbox
from support.access.access_policies import watched_key
from support.api.control_plane import ControlPlane
from support.api.item_table import ItemTable
from support.api.replicas_in_step import ReplicasInStep
from support.api.through_client import ThroughClient

MakeTable = Callable[..., ItemTable]
InStep = Callable[[Any], None]
Clock = Callable[[float], float]

# Tests of what an eventual read costs. Through a cache it costs nothing.
PRICES_OF_READS = (
    "test_consumed_capacity_of_reads.py",
    "test_a_read_costs_half_a_unit",
    "test_the_shapes_of_the_answer[GetItem]",
    "test_each_table_has_its_own_consistency",
)
# `--through-client` leaves these out.
ABOUT_HTTP = ("test_wire_protocol", "test_signatures", "_and_grpc_agree", "test_the_endpoint_is")

numbers = itertools.count()


def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    """`--zones 3` and `--cached` leave out the tests that start servers of their own."""
    is_cached = config.getoption("--cached")
    needs_our_server = config.getoption("--zones") == "3" or is_cached
    unfit = PRICES_OF_READS if is_cached else ()
    if config.getoption("--through-client"):
        unfit += ABOUT_HTTP

    def is_left_out(item: pytest.Item) -> bool:
        if needs_our_server and "url" not in getattr(item, "fixturenames", ()):
            return True
        return any(words in item.nodeid for words in unfit)

    if needs_our_server or unfit:
        config.hook.pytest_deselected(items=[item for item in items if is_left_out(item)])
        items[:] = [item for item in items if not is_left_out(item)]


@pytest.fixture(scope="session", autouse=True)
def through_client(request: pytest.FixtureRequest) -> Iterator[None]:
    with closing(ThroughClient()) as rerouting:
        if request.config.getoption("--through-client"):
            rerouting.begin()
        yield


@pytest.fixture(scope="session")
def user_key(request: pytest.FixtureRequest, url: str) -> tuple[str, ...]:
    """Empty with `--url`: that server need not have IAM."""
    return () if request.config.getoption("--url") else watched_key(url)


@pytest.fixture(scope="session")
def in_step(request: pytest.FixtureRequest, url: str, server_folder: Path) -> Iterator[InStep]:
    """Makes a client's reads wait, where the server of our own has three zones."""
    if request.config.getoption("--url") or request.config.getoption("--zones") == "1":
        yield lambda _: None
        return
    with closing(ReplicasInStep(server_folder / "data")) as replicas:
        yield replicas.before_reads_of


@pytest.fixture(scope="session")
def client(url: str, user_key: tuple[str, ...], in_step: InStep) -> Iterator[Any]:
    with closing(blackbox.boto3_client(url, *user_key)) as made:
        in_step(made)
        yield made


@pytest.fixture(scope="session")
def streams(url: str, user_key: tuple[str, ...], in_step: InStep) -> Iterator[Any]:
    with closing(blackbox.boto3_streams(url, *user_key)) as made:
        in_step(made)
        yield made


@pytest.fixture(scope="session")
def connection(url: str, user_key: Any, in_step: InStep) -> Iterator[blackbox.Connection]:
    with closing(blackbox.Connection(url, user_key or None)) as made:
        in_step(made)
        yield made


@pytest.fixture(scope="module")
def make_table(client: Any, connection: blackbox.Connection) -> Iterator[MakeTable]:
    """Create a table with the HASH key `pk` and wait until it is ACTIVE.

    `range_key` is the type of a RANGE key `sk`; `more_keys` are the types of attributes that
    indexes need; further keyword arguments are CreateTable's own members.
    """
    created: list[str] = []

    def make(
        hash_key: str = "S",
        range_key: str | None = None,
        more_keys: dict[str, str] | None = None,
        **members: Any,
    ) -> ItemTable:
        name = f"items.{os.getpid()}.{next(numbers)}"
        kinds = {"pk": hash_key} | ({"sk": range_key} if range_key else {})
        client.create_table(
            TableName=name,
            KeySchema=key_schema(*kinds),
            AttributeDefinitions=[
                {"AttributeName": attribute, "AttributeType": kind}
                for attribute, kind in (kinds | (more_keys or {})).items()
            ],
            **{"BillingMode": "PAY_PER_REQUEST"} | members,
        )
        created.append(name)
        blackbox.wait_for(lambda: is_active(client, name), f"table {name} ACTIVE")
        return ItemTable(client, connection, name)

    yield make
    for name in created:
        blackbox.wait_until_active(client, name)
        client.delete_table(TableName=name)


@pytest.fixture(scope="module")
def table(make_table: MakeTable) -> ItemTable:
    """A table with the HASH key `pk` of type S and nothing else."""
    return make_table()


@pytest.fixture(
    scope="module",
    params=["1", pytest.param("3", marks=pytest.mark.long)],
    ids=["one process", "three zones"],
)
def url_of_clock(
    request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[str]:
    """A server whose clock `clock` can move; or the one of `--url`, if there is one."""
    given = request.config.getoption("--url")
    if given:
        yield given
        return
    # A pod that learns of a time to live after the clock's move sweeps only in its next round.
    options = ("--test-clock", "--zones", request.param, "--ttl-round-seconds=0.25")
    server = blackbox.Stator(tmp_path_factory.mktemp("stator"), *options).start()
    yield server.url
    server.stop()


@pytest.fixture(scope="module")
def clock(url_of_clock: str) -> Iterator[Clock]:
    """`clock(seconds)` moves the server's time on, and says what time it is."""
    connection = blackbox.Connection(url_of_clock)

    def move(seconds: float) -> float:
        body = json.dumps({"advance_seconds": seconds}).encode()
        answer = connection.send("POST", "/_stator/clock", body, {})
        assert answer.status == 200, answer
        return float(answer.body["now"])

    if connection.send("GET", "/_stator/clock", b"", {}).status != 200:
        pytest.skip("the server under test has no clock to move")
    yield move
    connection.close()


@pytest.fixture(scope="module")
def control(client: Any, connection: blackbox.Connection) -> Iterator[ControlPlane]:
    """The table operations; tables that a module's tests create are deleted when it is done."""
    made = ControlPlane(client, connection)
    yield made
    made.delete_all()


def key_schema(*attributes: str) -> list[dict[str, str]]:
    """The KeySchema of a HASH key and perhaps a RANGE key."""
    roles = ("HASH", "RANGE")
    return [
        {"AttributeName": attribute, "KeyType": role}
        for attribute, role in zip(attributes, roles, strict=False)
    ]


def is_active(client: Any, name: str) -> bool | None:
    """True once the table and its indexes are ACTIVE."""
    described = client.describe_table(TableName=name)["Table"]
    indexes = described.get("GlobalSecondaryIndexes", [])
    statuses = {described["TableStatus"], *(index["IndexStatus"] for index in indexes)}
    return True if statuses == {"ACTIVE"} else None
