"""The spans of a traced request (steps), and which of them is current.

Imported only where tracing is on. Most work here is done in callbacks that many requests share,
and the event loop hands a context on to every callback. So a step counts as `current` only inside
its `run`, or in a task begun there, and only until it ends. Invariant: of an error, only its name
gets into a span, for its text may quote keys and values.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Mapping
from contextvars import ContextVar
from typing import Final

from opentelemetry import trace
from opentelemetry.context import Context
from opentelemetry.trace import NonRecordingSpan, Span, SpanContext, SpanKind, StatusCode
from opentelemetry.util.types import AttributeValue

from stator_core.errors import DynamoDBError
from stator_node.interfaces import TraceParent
from stator_node.pending import Pending
from stator_node.telemetry.sampling import NEW_TRACE, Sampler

Attributes = Mapping[str, AttributeValue]

_STEP: Final[ContextVar[Step | None]] = ContextVar("step", default=None)
_MARK: Final = "stator_trace"  # an attribute of exceptions that ended a step
_SAMPLED: Final = trace.TraceFlags(trace.TraceFlags.SAMPLED)


class Tracer:
    """Begins the steps by which requests enter this process."""

    def __init__(self, tracer: trace.Tracer, sampler: Sampler) -> None:
        self.spans = tracer
        self.sampler = sampler

    def begin(self, parent: TraceParent, name: str, attributes: Attributes) -> Step:
        context = Context()
        if parent != NEW_TRACE:
            remote = SpanContext(*parent, is_remote=True, trace_flags=_SAMPLED)
            context = trace.set_span_in_context(NonRecordingSpan(remote), context)
        return Step(self, self.spans.start_span(name, context, SpanKind.SERVER, attributes))


class Step:
    """One span."""

    __slots__ = ("is_open", "running", "span", "tracer")

    def __init__(self, tracer: Tracer, span: Span) -> None:
        self.tracer = tracer
        self.span = span
        self.is_open = True
        self.running = 0  # calls of `run` on the stack

    @property
    def as_parent(self) -> TraceParent:
        context = self.span.get_span_context()
        return TraceParent(context.trace_id, context.span_id)

    def begin(
        self, name: str, attributes: Attributes | None = None, kind: SpanKind = SpanKind.INTERNAL
    ) -> Step:
        """A step within this one."""
        context = trace.set_span_in_context(self.span, Context())
        return Step(self.tracer, self.tracer.spans.start_span(name, context, kind, attributes))

    def run[**P, T](self, work: Callable[P, T], *arguments: P.args, **named: P.kwargs) -> T:
        """Call `work` with this step as the current one."""
        before = _STEP.set(self)
        self.running += 1
        try:
            return work(*arguments, **named)
        finally:
            self.running -= 1
            _STEP.reset(before)

    def carry[T](
        self, pending: Pending[T], ended: Callable[[BaseException | None], None]
    ) -> Pending[T]:
        """The same result, whose listener runs in this step. `ended` hears of it first."""
        carried: Pending[T] = Pending()

        def settle(done: Pending[T]) -> None:
            ended(done.error)
            if done.error is None:
                self.run(carried.resolve, done.result())
            else:
                self.run(carried.fail, done.error)

        pending.listen(settle)
        return carried

    def end(self, error: BaseException | None = None) -> None:
        """A client's own mistake is named, and is no error of the span. Ends once."""
        if not self.is_open:
            return
        if isinstance(error, DynamoDBError):
            self.span.set_attribute("db.response.status_code", str(error.http_status))
            self.failed(error.name(), is_ours=error.http_status >= 500)
        elif error is not None:
            self.failed(type(error).__name__)
            setattr(error, _MARK, self.as_parent)  # Who logs it may do so after the end.
        self.is_open = False
        self.span.end()

    def failed(self, name: str, *, is_ours: bool = True) -> None:
        self.span.set_attribute("error.type", name)
        if is_ours:
            self.span.set_status(StatusCode.ERROR)


def current() -> Step | None:
    """The step that the running code works for."""
    step = _STEP.get()
    if step is None or not step.is_open:
        return None
    return step if step.running or _is_in_task() else None


def ended_by(error: BaseException | None) -> TraceParent | None:
    """The step that this error has ended, unless the error is an answer."""
    return getattr(error, _MARK, None)


def of_database(operation: str, table: str | None = None) -> dict[str, AttributeValue]:
    """Attributes by OpenTelemetry's conventions for databases."""
    named = {"db.system.name": "aws.dynamodb", "db.operation.name": operation}
    return {**named, "db.collection.name": table} if table else {**named}


def _is_in_task() -> bool:
    try:
        return asyncio.current_task() is not None
    except RuntimeError:  # A thread that was given a task's context.
        return False
