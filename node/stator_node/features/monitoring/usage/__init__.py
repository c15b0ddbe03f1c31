"""Collects the usage that every process counts in the process that has the catalog.

Meters and gateways are sources of `deltas.py`; CloudWatch's history and insights are its sinks.
"""
