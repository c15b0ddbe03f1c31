"""Asks one server through boto3 and through unary calls of gRPC, for answers to compare."""

from __future__ import annotations

from typing import Any

import grpc
import orjson
from botocore.exceptions import ClientError

from stator_node.api.grpc.contract import OPERATIONS
from stator_node.client.codec import answer_of, request_of
from support import blackbox
from support.api import unary_json
from support.api.grpc_errors import error_of

Members = dict[str, Any]


class Endpoints:
    """One process, over HTTP and over gRPC."""

    def __init__(self, server: blackbox.Stator) -> None:
        self.client = blackbox.boto3_client(server.url)
        self.streams = blackbox.boto3_streams(server.url)
        self.grpc_address = f"127.0.0.1:{server.grpc_port}"
        self.http_address = f"127.0.0.1:{server.port}"
        self._channel = grpc.insecure_channel(self.grpc_address)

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
        """The same through a unary call."""
        operation = OPERATIONS[method.title().replace("_", "")]
        document = orjson.loads(request_of(operation.name, members)[1])
        request = unary_json.serialized(operation.request, document)
        try:
            wire = self._channel.unary_unary(operation.method)(request)
        except grpc.RpcError as failed:
            refused = error_of(failed)
            found: Members = {"error": refused.name(), "message": refused.message}
            return found | further(refused.body())
        answer = unary_json.members_of(operation.response.FromString(wire))
        if members.get("Select") == "COUNT":
            assert answer.pop("Items") == []  # protobuf cannot leave a list out.
        return answer_of(operation.name, orjson.dumps(answer))

    def statement_pages(self, **members: Any) -> list[Members]:
        pages = [self.grpc("execute_statement", **members)]
        while "NextToken" in pages[-1]:
            pages.append(
                self.grpc("execute_statement", **members, NextToken=pages[-1]["NextToken"])
            )
        return pages

    def close(self) -> None:
        self._channel.close()
        self.client.close()
        self.streams.close()


def further(error: Members) -> Members:
    return {name: error[name] for name in ("Item", "CancellationReasons") if name in error}
