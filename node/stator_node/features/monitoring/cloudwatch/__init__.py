"""Serves CloudWatch's API in the process that has the catalog.

In: operations from the servers, and the minutes of `usage/history.py`. Out: answers, and alarms
that are stored beside the catalog. `stator_core.features.monitoring.cloudwatch` decides; this
package reads, waits and stores.
"""
