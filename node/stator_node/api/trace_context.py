"""Reads the client's `traceparent` into the `Caller`, where tracing is on.

The servers do that only after they have accepted the signature, so unauthenticated clients cannot
use up the number of requests that may be traced.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from typing import Final

from stator_node.api.sigv4_claim import Headers
from stator_node.interfaces import Caller, TraceParent

Sample = Callable[[bytes | None], TraceParent | None]  # see `telemetry/sampling.py`
Verify = Callable[[bytes, bytes, Headers, bytes | bytearray], Caller]

TRACEPARENT: Final = "traceparent"  # an HTTP header, or gRPC metadata


def noting_traces(verify: Verify, sample: Sample) -> Verify:
    """Wrap a check of signatures, so that its caller says whether the request is traced."""
    header = TRACEPARENT.encode()

    def noting(method: bytes, url: bytes, headers: Headers, body: bytes | bytearray) -> Caller:
        caller = verify(method, url, headers, body)
        trace = sample(headers.get(header))
        return caller if trace is None else replace(caller, trace=trace)

    return noting


def with_trace(caller: Caller, sent: str | bytes | None, sample: Sample) -> Caller:
    """Return the caller of a gRPC call, with a trace if the call is sampled."""
    trace = sample(sent.encode(errors="replace") if isinstance(sent, str) else sent)
    return caller if trace is None else replace(caller, trace=trace)
