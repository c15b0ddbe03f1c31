"""Partition objects: what a supervisor says of its partitions, published for `kubectl`.

The operator's process runs it for each pool.
"""
