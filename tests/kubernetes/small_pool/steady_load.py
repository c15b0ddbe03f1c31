"""An application's steady load by HTTPS: signed puts and gets of 1 KB, sent on time.

No request of the steady load is tried twice, so every failure is counted.
"""

from __future__ import annotations

import asyncio
import base64
import itertools
import json
import random
import ssl
from collections import Counter
from collections.abc import AsyncIterator, Iterable
from contextlib import asynccontextmanager
from pathlib import Path
from typing import Any

import aiohttp
from botocore.auth import SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials

TABLE, KEY = "Customers", "customerId"
WRITES, READS = 50, 250  # a second
SMALL_BYTES, LARGE_BYTES = 1_000, 350_000
BATCH = 25
FILLERS = 4
TICKS = 50  # a second
ANSWER_SECONDS = 20
OK = "200"


class SteadyLoad:
    """Its items have the keys 0, 1 and so on, with text that does not compress."""

    def __init__(
        self, session: aiohttp.ClientSession, url: str, key: Credentials, small_items: int
    ) -> None:
        self._session, self._url, self._small_items = session, url, small_items
        self._signer = SigV4Auth(key, "dynamodb", "us-east-1")
        self._chance = random.Random(1)

    async def fill(self, total_bytes: float) -> None:
        """Write the items of the load, and large ones up to the total."""
        small_items = self._small_items
        batches = itertools.batched(range(small_items), BATCH, strict=False)
        large = range(round((total_bytes - small_items * SMALL_BYTES) / LARGE_BYTES))
        groups = itertools.chain(
            ([self._item(f"large-{number}", LARGE_BYTES)] for number in large),
            ([self._item(str(number), SMALL_BYTES) for number in batch] for batch in batches),
        )
        await asyncio.gather(*(self._write_all(groups) for _ in range(FILLERS)))

    async def run(self, seconds: int) -> Counter[str]:
        """Count the requests by their outcomes."""
        loop, requests = asyncio.get_running_loop(), []
        began = loop.time()
        for tick in range(seconds * TICKS):
            await asyncio.sleep(began + tick / TICKS - loop.time())
            calls = [self._put] * (WRITES // TICKS) + [self._get] * (READS // TICKS)
            requests += [asyncio.create_task(call()) for call in calls]
        return Counter(await asyncio.gather(*requests))

    async def _put(self) -> str:
        item = self._item(self._some_key(), SMALL_BYTES)
        outcome, _ = await self._call("PutItem", {"TableName": TABLE, "Item": item})
        return outcome

    async def _get(self) -> str:
        key = {KEY: {"S": self._some_key()}}
        outcome, answer = await self._call("GetItem", {"TableName": TABLE, "Key": key})
        return "no item" if outcome == OK and "Item" not in answer else outcome

    async def _write_all(self, groups: Iterable[list[Any]]) -> None:
        """A new table is throttled until its warm throughput has grown."""
        for items in groups:
            left = {TABLE: [{"PutRequest": {"Item": item}} for item in items]}
            for _ in range(120):
                outcome, answer = await self._call("BatchWriteItem", {"RequestItems": left})
                if outcome == OK and not (left := answer["UnprocessedItems"]):
                    break
                await asyncio.sleep(1)
            else:
                raise AssertionError(f"a batch is not written: {outcome}")

    def _some_key(self) -> str:
        return str(self._chance.randrange(self._small_items))

    def _item(self, key: str, size: int) -> Any:
        text = base64.b64encode(self._chance.randbytes(size * 3 // 4)).decode()
        return {KEY: {"S": key}, "v": {"S": text[: size - len(KEY) - len(key) - 1]}}

    async def _call(self, operation: str, members: Any) -> tuple[str, Any]:
        headers = {
            "Content-Type": "application/x-amz-json-1.0",
            "X-Amz-Target": f"DynamoDB_20120810.{operation}",
        }
        request = AWSRequest("POST", self._url, headers, json.dumps(members).encode())
        self._signer.add_auth(request)
        try:
            async with self._session.post(
                self._url, data=request.data, headers=dict(request.headers)
            ) as response:
                answer = json.loads(await response.read())
        except (aiohttp.ClientError, TimeoutError) as failure:
            return type(failure).__name__, None
        return answer.get("__type", str(response.status)), answer


@asynccontextmanager
async def steady_load(
    address: str, key: Credentials, authority: Path, small_items: int
) -> AsyncIterator[SteadyLoad]:
    """`address` is an IP address with a port, which the certificate does not name."""
    context = ssl.create_default_context(cafile=authority)
    context.check_hostname = False
    connector = aiohttp.TCPConnector(ssl=context)
    timeout = aiohttp.ClientTimeout(ANSWER_SECONDS)
    async with aiohttp.ClientSession(connector=connector, timeout=timeout) as session:
        yield SteadyLoad(session, f"https://{address}/", key, small_items)
