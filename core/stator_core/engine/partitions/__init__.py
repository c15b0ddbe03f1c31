"""A partition's state, and how writes, splits and merges change it.

In: a state, and a request or an entry. Out: the next state, and bytes to store. Called by the
node's replicas and by `placement/`.
"""
