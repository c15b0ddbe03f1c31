"""Spans as tests look at them, and two ways to get them: from a tracer in memory, or by OTLP."""

from __future__ import annotations

import http.server
import threading
from dataclasses import dataclass, replace

import orjson
from opentelemetry.exporter.otlp.proto.common.trace_encoder import encode_spans
from opentelemetry.proto.collector.metrics.v1.metrics_service_pb2 import ExportMetricsServiceRequest
from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import ExportTraceServiceRequest
from opentelemetry.sdk.trace import TracerProvider
from opentelemetry.sdk.trace.export import SimpleSpanProcessor
from opentelemetry.sdk.trace.export.in_memory_span_exporter import InMemorySpanExporter

from stator_node.interfaces import Caller, TraceParent
from stator_node.memory import ManualClock
from stator_node.pending import as_pending
from stator_node.telemetry.sampling import Sampler
from stator_node.telemetry.spans import Tracer
from stator_node.telemetry.traced_executor import TracedExecutor

CLIENT_SPAN = 0xC11E27
ERROR = 2  # OTLP's code of a span's status
CALLER = Caller("key", "111122223333", "us-east-1")


def traceparent(trace_id, flags="01"):
    return f"00-{trace_id:032x}-{CLIENT_SPAN:016x}-{flags}"


@dataclass(frozen=True)
class Seen:
    """A span. Its `attributes` include those of its process."""

    trace_id: int
    span_id: int
    parent_id: int
    name: str
    attributes: dict
    is_error: bool = False


def seen_in(request):
    """The spans of one push."""

    def plain(value):
        found = getattr(value, value.WhichOneof("value"))
        return [plain(each) for each in found.values] if hasattr(found, "values") else found

    return [
        Seen(
            *map(int.from_bytes, (span.trace_id, span.span_id, span.parent_span_id)),
            span.name,
            {each.key: plain(each.value) for each in (*of.resource.attributes, *span.attributes)},
            span.status.code == ERROR,
        )
        for of in request.resource_spans
        for scope in of.scope_spans
        for span in scope.spans
    ]


def paths(spans, trace_id, root=CLIENT_SPAN):
    """Every way from the client's span down to a leaf, as "a > b > c", sorted."""

    def below(span_id):
        children = [
            each for each in spans if (each.trace_id, each.parent_id) == (trace_id, span_id)
        ]
        return [[each.name, *rest] for each in children for rest in below(each.span_id) or [[]]]

    return sorted(" > ".join(path) for path in below(root))


class MemoryTracer(Tracer):
    """The SDK's tracer, whose spans stay here. Its sampler earns nothing as time goes by."""

    def __init__(self):
        self._ended = InMemorySpanExporter()
        provider = TracerProvider(shutdown_on_exit=False)
        provider.add_span_processor(SimpleSpanProcessor(self._ended))
        super().__init__(provider.get_tracer("test"), Sampler(0.0, ManualClock(), lambda: 0.5))

    @property
    def seen(self):
        return seen_in(encode_spans(self._ended.get_finished_spans()))

    def named(self, name):
        return [each for each in self.seen if each.name == name]

    def paths(self, trace_id=1):
        return paths(self.seen, trace_id)

    async def ask(self, executor, operation, body, trace_id=1):
        """The answer to a request of that trace; None: it is not traced."""
        caller = replace(CALLER, trace=trace_id and TraceParent(trace_id, CLIENT_SPAN))
        answer = TracedExecutor(executor, self).execute(operation, body, caller)
        return orjson.loads(await as_pending(answer) or b"{}")


class SpanCollector(http.server.ThreadingHTTPServer):
    """Takes OTLP over HTTP on loopback. It answers `status`, while `answers` is set."""

    def __init__(self):
        super().__init__(("127.0.0.1", 0), _Push)
        self.url = f"http://127.0.0.1:{self.server_port}"
        self.spans = []
        self.metrics = []  # the requests
        self.pushes = 0
        self.status = 200
        self.answers = threading.Event()
        self.answers.set()

    def __enter__(self):
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()
        return self

    def __exit__(self, *_):
        self.answers.set()
        self.shutdown()
        self.server_close()

    def handle_error(self, *_):
        """Who was kept waiting may be gone."""


class _Push(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        collector, body = self.server, self.rfile.read(int(self.headers["Content-Length"]))
        is_of_spans, status = self.path == "/v1/traces", collector.status
        collector.pushes += is_of_spans
        collector.answers.wait()
        if is_of_spans and status == 200:
            collector.spans.extend(seen_in(ExportTraceServiceRequest.FromString(body)))
        elif self.path == "/v1/metrics" and status == 200:
            collector.metrics.append(ExportMetricsServiceRequest.FromString(body))
        self.send_response(status)
        self.send_header("Content-Length", "0")
        self.end_headers()

    def log_message(self, *_):
        """Nothing is printed."""
