"""A server of grpc.aio on uvloop whose one call does nothing. It prints its port."""

from __future__ import annotations

import grpc
import uvloop


async def nothing(_request: bytes, _context: object) -> bytes:
    return b""


async def serve() -> None:
    methods = {"Call": grpc.unary_unary_rpc_method_handler(nothing)}
    server = grpc.aio.server(handlers=[grpc.method_handlers_generic_handler("Empty", methods)])
    port = server.add_insecure_port("127.0.0.1:0")
    await server.start()
    print(port, flush=True)
    await server.wait_for_termination()


if __name__ == "__main__":
    uvloop.run(serve())
