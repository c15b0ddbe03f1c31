"""Collects the usage that every process counts in the process that has the catalog.

Meters and gateways are sources of `deltas.py`; CloudWatch's history and insights are its sinks.

The control role stores the counts, because auto scaling and alarms act there, and a laptop has no
Prometheus to ask. A row holds one hour of a series, so two weeks are 336 reads, and a cluster
commits a minute's points as one batch. CloudWatch's 455 days are left to Prometheus.
"""
