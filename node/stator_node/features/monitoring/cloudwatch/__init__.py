"""Serves CloudWatch's API in the process that has the catalog.

It answers from the minutes of `usage/history.py`, and stores alarms beside the catalog.
`stator_core.features.monitoring.cloudwatch` decides, and this package reads, waits and stores.
"""
