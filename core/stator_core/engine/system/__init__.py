"""The system partition, which holds a cluster's control store: its records, lease and creation.

In: the stored head, and what a supervisor asks. Out: the next head, and bytes to store. Called by
the node's `engine/system/`.
"""
