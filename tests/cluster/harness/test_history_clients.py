"""Each API client reports outcomes correctly, also with servers that fail it."""

from __future__ import annotations

import asyncio
import contextlib
import socket
import threading
from collections.abc import Callable, Iterator

import pytest

from stator_core import errors
from stator_node.pending import Pending
from support.api.small_table import TABLE, SmallTable, running_endpoint
from support.blackbox import free_port
from support.history_clients import (
    ApiClient,
    Boto3ApiClient,
    GrpcApiClient,
    HttpApiClient,
    Response,
    UnaryApiClient,
)
from support.history_load import request_of

KEY = ("AKIASTATORTESTS00001", "not-a-secret")
PUT = request_of(TABLE, "put_if_absent", "a", "value")
ENDPOINTS: dict[str, Callable[[str], ApiClient]] = {
    "http": lambda address: HttpApiClient(lambda: address),
    "boto3": lambda address: Boto3ApiClient(f"http://{address}", KEY),
    "grpc": lambda address: GrpcApiClient(lambda: address),
    "unary": lambda address: UnaryApiClient(lambda: address),
}


@pytest.mark.parametrize("kind", ENDPOINTS)
def test_where_nobody_listens_nothing_was_done(kind: str) -> None:
    endpoint = ENDPOINTS[kind](f"127.0.0.1:{free_port()}")
    assert endpoint.ask(*PUT).outcome == "not_done"
    endpoint.close()


@contextlib.contextmanager
def listening_and_hanging_up() -> Iterator[str]:
    """A server that reads a request, and closes the connection."""
    with socket.create_server(("127.0.0.1", 0)) as listener:

        def hang_up() -> None:
            connection, _ = listener.accept()
            connection.recv(65_536)
            connection.close()

        thread = threading.Thread(target=hang_up, daemon=True)
        thread.start()
        yield f"127.0.0.1:{listener.getsockname()[1]}"
        thread.join(10)


@pytest.mark.parametrize("kind", ["http", "boto3"])
def test_what_was_sent_and_not_answered_is_unknown(kind: str) -> None:
    with listening_and_hanging_up() as address:
        endpoint = ENDPOINTS[kind](address)
        assert endpoint.ask(*PUT).outcome == "unknown"
        endpoint.close()


def heard_by_grpc(kind: str, table: SmallTable) -> Response:
    """What the client gets from a server with that table, which ends soon."""

    async def run() -> Response:
        async with contextlib.AsyncExitStack() as server:
            _, address = await server.enter_async_context(running_endpoint(table))
            endpoint = ENDPOINTS[kind](address)
            asking = asyncio.create_task(asyncio.to_thread(endpoint.ask, *PUT))
            while not table.asked:  # noqa: ASYNC110  # A list tells nobody.
                await asyncio.sleep(0.01)
            await server.aclose()
            heard = await asking
            await asyncio.to_thread(endpoint.close)
            return heard

    return asyncio.run(run())


@pytest.mark.parametrize("kind", ["grpc", "unary"])
def test_a_grpc_call_that_breaks_off_is_unknown(kind: str) -> None:
    table = SmallTable()
    table.later.append(Pending())
    assert heard_by_grpc(kind, table).outcome == "unknown"


@pytest.mark.parametrize(
    "error, outcome",
    [
        (errors.ServiceUnavailable("not begun"), "not_done"),
        (errors.InternalServerError("nobody knows"), "unknown"),
        (errors.ConditionalCheckFailedException("it was there"), "refused"),
    ],
)
@pytest.mark.parametrize("kind", ["grpc", "unary"])
def test_what_a_server_says_by_grpc_is_taken_at_its_word(
    kind: str, error: errors.DynamoDBError, outcome: str
) -> None:
    table = SmallTable()
    table.errors.append(error)
    assert heard_by_grpc(kind, table).outcome == outcome
