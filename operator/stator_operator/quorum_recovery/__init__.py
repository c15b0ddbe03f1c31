"""Gives a pool that has lost its system partition new pods and volumes to be copied into.

`stator recover` seals the storage nodes, and the supervisors give birth on empty ones and copy. The
operator only provides those, as a new generation (`pools/generations.py`), and removes one of the
two generations afterwards. Its only record is the annotation `stator.dev/successor`, on the claims
of the sealed pods, which are the *sources*.

    one generation -(a pod says that it is sealed: its claim is annotated)-> two generations
    two generations -(the supervisor says ACCEPTED: the earlier one is deleted)-> one generation
    two generations -(the seals are lifted: the later is deleted, then the annotations)-> one

The sources of a still earlier recovery go only when one of them says that it is accepted too.

Invariant: the annotations go last, so an operator that is killed finds the same evidence again.
"""
