"""CloudWatch, where the catalog is.

In: operations from the doors, and the minutes of `usage/history.py`. Out: answers, and alarms that
are stored beside the catalog. `stator_core.monitoring` decides; this room reads, waits and stores.
"""
