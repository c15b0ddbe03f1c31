"""Exports a process's metrics and traces through OpenTelemetry's SDK.

In: `settings.py`, from flags and the standard environment. Out: a page for Prometheus, and OTLP.
Invariants: no collector is contacted unless one is named; the SDK is imported when first needed.

Only sampled requests meet the tracing SDK, because a span costs two thirds of a GetItem. The SDK's
sampler would add a tenth to every request, and Stator's own adds a hundredth. The gateway names a
span in a separate request, which a node without a collector refuses, so nobody has to know who
traces. Log entries carry no context, because they are shared and stored. Sampling by outcome would
need all spans. Logs are not pushed, because they would arrive twice.
"""
