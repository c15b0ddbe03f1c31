"""Recovers from a lost quorum, by a restore whose source is the surviving replicas.

The command's `coordinator.py` plans, and seals the sources. It needs only links to the storage
nodes (`reach.py`), where `source/` answers. The leading supervisor finds the seals, and `job/`
copies. If the system partition is lost, `succession.py` first gives birth to a new incarnation.

The promise: no recovery changes a survivor, and a copy never serves beside its source. It holds:

1. A source is stopped before it is read, and stays so over restarts. Only its acceptance ends it.
2. A copy serves only after the nodes that it was read from have made their seals final, and a
   final seal cannot be cancelled.
3. Those nodes are asked in one order, so of a cancellation and the job the first node decides.

What would break it: ending the locks of other tables before the seals are final. After a
cancellation, a lost node could return with the decision that commits them.
See docs/design/quorum-recovery.md.
"""
