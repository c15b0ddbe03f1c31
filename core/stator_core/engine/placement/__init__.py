"""The planner: where replicas and leaders go, and when partitions split and merge.

Begin with `planner.py`. It is a pure function of the tables, the nodes' reports and the actions in
flight, so a new supervisor goes on wherever the last one stopped.

The promise: although reports are old and actions may come late or twice, no action takes away a
partition's majority or deletes data that is still needed. It holds because:

- Members and ranges are changed only where the leader's report can be believed (`view.py`).
- A copy is added as a learner, and has caught up before the one it replaces leaves (`replicas.py`).
  A replica is deleted only if its table is, nothing needs its data or vote (`leftovers.py`), or a
  person has given up its client tokens (`renewals.py`).
- A partition has one action at a time. `ledger.py` counts those in flight and those already planned
  as done, so two rules never count on the same copy or the same free space.
- A change names the epochs that it was planned for, and the leader refuses it if they have moved
  on. The leader also checks the majority again (`types.py` lists these duties).

What would break it: a change without epochs. Two plans from different reports could each remove one
of four voters as the surplus, and leave two. See docs/design/supervisor.md.
"""
