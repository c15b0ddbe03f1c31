"""What a partition is, what a write makes of its items, and how its log splits and merges it.

In: a state, and a request or an entry. Out: the next state, and bytes to store. Called by the
node's replicas and by `placement/`.
"""
