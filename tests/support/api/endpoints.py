"""Asks one server through boto3 and through the client of gRPC, for answers to compare."""

from __future__ import annotations

import asyncio
from collections.abc import Coroutine
from typing import Any

from botocore.exceptions import ClientError

from stator_core.errors import DynamoDBError
from stator_node.client import Client
from support import blackbox

Members = dict[str, Any]


class Endpoints:
    """One process, over HTTP and over gRPC."""

    def __init__(self, server: blackbox.Stator) -> None:
        self.client = blackbox.boto3_client(server.url)
        self.streams = blackbox.boto3_streams(server.url)
        self.loop = asyncio.new_event_loop()
        self.grpc_address = f"127.0.0.1:{server.grpc_port}"
        self.http_address = f"127.0.0.1:{server.port}"
        self._grpc = self.run(self._open())

    async def _open(self) -> Client:
        return Client(self.grpc_address, tls=False)

    def run(self, coroutine: Coroutine[Any, Any, Any]) -> Any:
        return self.loop.run_until_complete(coroutine)

    def http(self, method: str, **members: Any) -> Members:
        """The answer through the HTTP server, or the error as name and message."""
        try:
            client = self.client if hasattr(self.client, method) else self.streams
            answer = getattr(client, method)(**members)
        except ClientError as refused:
            error = refused.response["Error"]
            found = {"error": error["Code"], "message": error["Message"]}
            return found | further(refused.response)
        del answer["ResponseMetadata"]
        return dict(answer)

    def grpc(self, method: str, **members: Any) -> Members:
        """The same through the gRPC server."""
        try:
            return dict(self.run(getattr(self._grpc, method)(**members)))
        except DynamoDBError as refused:
            found: Members = {"error": refused.name(), "message": refused.message}
            return found | further(refused.body())

    async def statement_pages(self, **members: Any) -> list[Members]:
        return [page async for page in self._grpc.execute_statement_pages(**members)]

    def close(self) -> None:
        self.run(self._grpc.close())
        self.loop.close()
        self.client.close()
        self.streams.close()


def further(error: Members) -> Members:
    return {name: error[name] for name in ("Item", "CancellationReasons") if name in error}
