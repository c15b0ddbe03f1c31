"""Makes partitions that have lost their majority serve again, and keeps the lost nodes out.

`coordinator.py` needs only links to the storage nodes, because no supervisor may be leading. It
runs in a gateway, or in the command's own process. `requests.py` answers it on each node, with
`surveying.py` and `steps.py`. The next supervisor begins with `supervisor/recoveries.py`.

The promise: no process that has heard of a recovery exchanges a message with a node that it has
excluded, and such a node stops for good at its first contact with one. It holds because:

1. Every surviving node has durably stored the excluded nodes before any replica is changed.
2. Every HELLO carries them, and reports take them to the processes that are connected already
   (`transport/excluded_nodes.py`). So whoever reaches a recovered replica knows of them.
3. A recovered replica has a new id, so it ignores its old group.
4. The last step raises the supervisors' epoch far beyond any that the lost nodes may have granted.

What would break it: excluding only the peers that a survivor knows. It may have missed a move, and
two other silent nodes would return as a majority. See docs/design/quorum-recovery.md.
"""
