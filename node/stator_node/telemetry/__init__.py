"""What a process tells of itself through OpenTelemetry's SDK: metrics, and traces.

In: `settings.py`, from flags and the standard environment. Out: a page for Prometheus, and OTLP.
Invariants: no collector is contacted unless one is named; the SDK is imported when first needed.
"""
