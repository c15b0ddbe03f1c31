"""Exports a process's metrics and traces through OpenTelemetry's SDK.

In: `settings.py`, from flags and the standard environment. Out: a page for Prometheus, and OTLP.
Invariants: no collector is contacted unless one is named; the SDK is imported when first needed.
"""
