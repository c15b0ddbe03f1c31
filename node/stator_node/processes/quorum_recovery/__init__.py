"""What `stator local --zones 3` does when `stator recover` seals its nodes whole.

directories.py    moves the nodes' directories aside, and deletes them or puts them back
sealed_nodes.py   runs the sealed nodes, and watches what becomes of their seals

The recovery itself is the same as for separate processes (docs/design/quorum-recovery.md).
"""
