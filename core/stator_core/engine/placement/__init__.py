"""The planner: where replicas and leaders go, and when partitions split and merge.

In: what the supervisor sees and wants. Out: actions. Begin with `planner.py`.
"""
