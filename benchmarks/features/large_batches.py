"""`make bench-large-batches`: a gateway's memory while 100 clients each send a batch of 10 MB.

The gateway is a process of its own in an encrypted pool, and is given the memory that it would
request. Units are not enforced, since nearly all items would be throttled. Each client has a
connection of its own, and tries again when it is refused.
"""

from __future__ import annotations

import argparse
import asyncio
import base64
import random
import re
import tempfile
import time
from collections.abc import Awaitable, Callable, Iterable
from contextlib import ExitStack
from functools import partial
from pathlib import Path
from typing import Any

import grpc

from harness import pools
from harness.servers import ACCESS_KEY, SECRET, SIGNER, Server
from harness.workloads import create_table
from pages.performance_page import large_batches_table
from stator_node.api.generated.stator.v1 import data_pb2
from stator_node.api.grpc import signing
from stator_node.api.grpc.contract import OPERATIONS
from stator_node.client import Client

TABLE = "large"
CLIENTS = 100
ITEMS = 25
ITEM_BYTES = 400_000
REQUESTED_MEBIBYTES = 256
KEYS = [{"id": {"S": f"item-{number}"}} for number in range(ITEMS)]
TEXT = base64.b64encode(random.Random(1).randbytes(ITEM_BYTES * 3 // 4)).decode()
WRITES = {TABLE: [{"PutRequest": {"Item": key | {"text": {"S": TEXT}}}} for key in KEYS]}
REFUSALS = grpc.StatusCode.UNAVAILABLE, grpc.StatusCode.RESOURCE_EXHAUSTED

Send = Callable[[], Awaitable[bool]]  # False: it was refused, and is sent again


def by_http(gateway: Server, operation: str, items: dict[str, Any]) -> Send:
    request = SIGNER.request(operation, {"RequestItems": items})

    async def send() -> bool:
        reader, writer = await asyncio.open_connection("127.0.0.1", gateway.port)
        try:
            writer.write(memoryview(request))
            head = await reader.readuntil(b"\r\n\r\n")
            length = re.findall(rb"Content-Length: (\d+)", head)[0]
            answer = await reader.readexactly(int(length))
        finally:
            writer.close()
        if head[9:12] != b"200" and not re.search(rb"Thro|ServiceUnavailable", answer):
            raise SystemExit(answer.decode())
        return head[9:12] == b"200"

    return send


def by_unary_calls(gateway: Server) -> Send:
    method = OPERATIONS["BatchWriteItem"].method
    batch = data_pb2.BatchWriteItemRequest()
    for key in KEYS:
        attributes = batch.request_items[TABLE].requests.add().put_request.item
        attributes["id"].s, attributes["text"].s = key["id"]["S"], TEXT
    request = batch.SerializeToString()
    date = signing.date_of(time.time())
    signature = signing.signature_of(SECRET, method, date, ACCESS_KEY, "", request)
    metadata = (
        (signing.ACCESS_KEY, ACCESS_KEY),
        (signing.DATE, date),
        (signing.SIGNATURE, signature),
    )
    own_connection = [("grpc.use_local_subchannel_pool", 1)]

    async def send() -> bool:
        async with grpc.aio.insecure_channel(grpc_address(gateway), own_connection) as channel:
            try:
                await channel.unary_unary(method)(request, metadata=metadata)
            except grpc.aio.AioRpcError as error:
                if error.code() in REFUSALS:
                    return False
                raise
        return True

    return send


def by_streams(gateway: Server) -> Send:
    async def send() -> bool:
        address = grpc_address(gateway)
        async with Client(address, ACCESS_KEY, SECRET, tls=False, timeout_seconds=300) as client:
            await client.call("BatchWriteItem", {"RequestItems": WRITES})
        return True

    return send


WAYS: dict[str, Callable[[Server], Send]] = {
    "writes by HTTP": partial(by_http, operation="BatchWriteItem", items=WRITES),
    "reads by HTTP": partial(by_http, operation="BatchGetItem", items={TABLE: {"Keys": KEYS}}),
    "writes by unary calls": by_unary_calls,
    "writes by the Python client": by_streams,
}


def figures(clients: int = CLIENTS, ways: Iterable[str] = WAYS) -> dict[str, dict[str, float]]:
    with tempfile.TemporaryDirectory() as folder, ExitStack() as stack:
        memory = f"--memory={REQUESTED_MEBIBYTES}Mi"
        pool = pools.Pool(Path(folder), stack, enforces_units=False, of_gateways=[memory])
        pool.start([[f"zone-{number}"] for number in (1, 2, 3)], [pools.FIRST_ZONE])
        gateway = pool.gateway
        create_table(gateway.port, SIGNER, TABLE)
        asyncio.run(until_served(WAYS["writes by HTTP"](gateway)))
        return {way: asyncio.run(measure(gateway, WAYS[way](gateway), clients)) for way in ways}


async def measure(gateway: Server, send: Send, clients: int) -> dict[str, float]:
    assert gateway.process is not None
    process = Path(f"/proc/{gateway.process.pid}")
    (process / "clear_refs").write_text("5")  # The peak begins anew.
    began = time.monotonic()
    refusals = await asyncio.gather(*(until_served(send) for _ in range(clients)))
    peak_kibibytes = int(re.findall(r"VmHWM:\s+(\d+)", (process / "status").read_text())[0])
    return {
        "requested": REQUESTED_MEBIBYTES,
        "peak": peak_kibibytes / 1_024,
        "seconds": time.monotonic() - began,
        "refusals": sum(refusals),
    }


async def until_served(send: Send) -> int:
    """Return how often the batch was refused."""
    refusals = 0
    while not await send():
        refusals += 1
        await asyncio.sleep(0.1)
    return refusals


def grpc_address(gateway: Server) -> str:
    return f"127.0.0.1:{gateway.grpc_port}"


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--only", action="append", choices=WAYS, help="measure only this way")
    parser.add_argument("--clients", type=int, default=CLIENTS)
    options = parser.parse_args()
    print(large_batches_table(figures(options.clients, options.only or WAYS)))
