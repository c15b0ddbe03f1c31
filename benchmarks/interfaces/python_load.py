"""What `go_load` does, with the Python client or boto3: a turn a line in, an outcome a line out.

The clients have their default settings, and the async one runs on asyncio's own loop. boto3 has a
connection for each thread. An error ends the program.
"""

from __future__ import annotations

import asyncio
import functools
import gc
import itertools
import json
import os
import sys
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import boto3
from botocore import xform_name
from botocore.config import Config

from stator_node.client import BlockingClient, Client

CONNECTIONS_MAX = 256

Json = dict[str, Any]


class Requests:
    """A workload's file. See `Workload` in `workloads.py`."""

    def __init__(self, file: str) -> None:
        workload = json.loads(Path(file).read_bytes())
        self.method = xform_name(workload["operation"])
        self._items, self._is_once = workload["items"], workload["is_once"]
        self._requests = [_with_stamps(it, workload["stamp"]) for it in workload["requests"]]
        gc.freeze()  # An application does not have thousands of requests lying about.

    def of_caller(self, caller: int, callers: int, deadline: float) -> Iterator[Json]:
        for number in itertools.count(caller, callers):
            if self._is_once and number >= len(self._requests):
                return
            request, stamps = self._requests[number % len(self._requests)]
            for stamp in stamps:
                stamp["S"] = f"{time.time_ns():036}"
            yield request
            if time.perf_counter() > deadline:
                return

    def check(self, answer: Json) -> None:
        if answer.get("UnprocessedItems") or items_in(answer) != self._items:
            raise SystemExit(f"not the answer with {self._items} items: {answer!r:.300}")


def _with_stamps(request: Json, stamp: str) -> tuple[Json, list[Json]]:
    """Return the request, and its values that are stamps. The clients add their own tokens."""
    stamps: list[Json] = []

    def note(value: Json) -> Json:
        if value.get("S") == stamp:
            stamps.append(value)
        return value

    request.pop("ClientRequestToken", None)
    return json.loads(json.dumps(request), object_hook=note), stamps


def items_in(answer: Json) -> int:
    match answer:
        case {"Item": _}:
            return 1
        case {"Items": items} | {"Records": items}:
            return len(items)
        case {"Responses": dict() as tables}:
            return sum(map(len, tables.values()))
        case {"Responses": responses}:
            return sum("Item" in response for response in responses)
    return 0


@functools.cache
def client_of(interface: str, port: int, service: str) -> Any:
    key = os.environ["AWS_ACCESS_KEY_ID"], os.environ["AWS_SECRET_ACCESS_KEY"]
    if interface == "boto3":
        config = Config(max_pool_connections=CONNECTIONS_MAX, region_name="us-east-1")
        session = boto3.Session(*key)
        return session.client(service, endpoint_url=f"http://127.0.0.1:{port}", config=config)
    kind = Client if interface == "async" else BlockingClient
    return kind(f"127.0.0.1:{port}", *key, tls=False)


def in_threads(method: Callable[..., Json], requests: Requests, turn: Json) -> list[int]:
    def call(caller: int) -> None:
        for request in requests.of_caller(caller, turn["callers"], deadline):
            begun = time.perf_counter_ns()
            answer = method(**request)
            latencies.append(time.perf_counter_ns() - begun)
            requests.check(answer)

    latencies: list[int] = []
    deadline = time.perf_counter() + turn["seconds"]
    with ThreadPoolExecutor(turn["callers"]) as threads:
        list(threads.map(call, range(turn["callers"])))
    return latencies


async def in_tasks(requests: Requests, turn: Json) -> list[int]:
    async def call(caller: int) -> None:
        for request in requests.of_caller(caller, turn["callers"], deadline):
            begun = time.perf_counter_ns()
            answer = await method(**request)
            latencies.append(time.perf_counter_ns() - begun)
            requests.check(answer)

    latencies: list[int] = []
    method = getattr(client_of("async", turn["port"], "dynamodb"), requests.method)
    deadline = time.perf_counter() + turn["seconds"]
    await asyncio.gather(*map(call, range(turn["callers"])))
    return latencies


async def main() -> None:
    """The loop goes on between turns, as an application's does."""
    requests_of = functools.lru_cache(maxsize=1)(Requests)
    while line := await asyncio.to_thread(sys.stdin.readline):
        turn = json.loads(line)
        requests, started = requests_of(turn["workload"]), time.perf_counter()
        if turn["interface"] == "async":
            latencies = await in_tasks(requests, turn)
        else:
            service = "dynamodbstreams" if requests.method == "get_records" else "dynamodb"
            method = getattr(client_of(turn["interface"], turn["port"], service), requests.method)
            latencies = await asyncio.to_thread(in_threads, method, requests, turn)
        outcome = {"seconds": time.perf_counter() - started, "latencies": latencies}
        print(json.dumps(outcome | {"refusals": 0, "errors": 0, "first_error": ""}), flush=True)


if __name__ == "__main__":
    asyncio.run(main())
