"""How many items reach a partition as one table file, which its log only names.

In: sorted items, and a partition's state. Out: the entries of a file, and when it may be ingested
or deleted. Called by the node's `ingestion/`.
"""
