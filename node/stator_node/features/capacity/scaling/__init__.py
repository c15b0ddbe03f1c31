"""Runs auto scaling beside the catalog. The core's `scaling/` makes the decisions.

In: its operations, the specs of `Table` objects, and the units consumed. Out: UpdateTable,
as a client would ask it.
"""
