"""The journal of a strong table: one Raft group, with a member in each of three Regions.

In: writes and reads of this Region, and letters of the others. Out: letters, records to store,
writes to apply, and outcomes. The node's `strong/` drives it.
"""
