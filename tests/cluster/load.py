"""The load of this folder's tests: six clients of `stator local --zones 3`, by HTTP and gRPC."""

from __future__ import annotations

import threading
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from cluster.copies import assert_copies_agree
from cluster.zones import TABLE, Zones
from support.blackbox import Connection
from support.history_clients import GrpcApiClient, HttpApiClient, UnaryApiClient
from support.history_load import Load, judged_load

HTTP_CLIENTS = 4
PAUSE_SECONDS = 0.05  # a hundred requests a second, which leave the processors to other tests
WRITE_MUCH_SECONDS = 180.0


@contextmanager
def under_load(
    zones: Zones, folder: Path, seed: int, pause: float = PAUSE_SECONDS
) -> Iterator[Load]:
    """Clients at work; at the end their history is checked, and the replicas are compared."""
    endpoints = [
        *(HttpApiClient(lambda: f"127.0.0.1:{zones.port}") for _ in range(HTTP_CLIENTS)),
        GrpcApiClient(lambda: f"127.0.0.1:{zones.grpc_port}"),
        UnaryApiClient(lambda: f"127.0.0.1:{zones.grpc_port}"),
    ]
    with judged_load(endpoints, folder, seed, table=TABLE, pause_seconds=pause) as load:
        yield load
    print(f"{assert_copies_agree(zones)} items are the same in all replicas")


def write_much(server: Any, *, entries: int, item_bytes: int = 20) -> None:
    """Put that many items of their own, two at a time: almost as many entries of the log."""
    failures: list[BaseException] = []

    def write(number: int) -> None:
        connection = Connection(server.url)
        try:
            for place in range(number, entries, 2):
                item = {"pk": {"S": f"item-{place}"}, "value": {"S": "x" * item_bytes}}
                answer = connection.call("PutItem", {"TableName": TABLE, "Item": item})
                assert answer.status < 500 or answer.error, answer
        except BaseException as error:  # noqa: BLE001  # Raised again below.
            failures.append(error)
        finally:
            connection.close()

    writers = [threading.Thread(target=write, args=(number,), daemon=True) for number in range(2)]
    for writer in writers:
        writer.start()
    for writer in writers:
        writer.join(WRITE_MUCH_SECONDS)
        assert not writer.is_alive(), "a writer hangs"
    if failures:
        raise failures[0]
