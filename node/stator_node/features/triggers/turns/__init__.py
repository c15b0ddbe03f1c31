"""Keeps a target's limit of calls at a time across all processes of a pool.

A process needs a *turn* for each call. The *keeper* grants them. In a cluster that is the storage
node which leads the system partition, so no supervisor is needed. Nothing is stored.

1. The process asks the keeper, and asks again until it is first in the queue and a turn is free.
2. It tells all replicas of the system partition that the call may run for the target's timeout. It
   calls only if the leader and a majority have heard that within `START_SECONDS` of its asking. It
   repeats this while the call runs.
3. It tells them that the call has ended.

Why the limit holds when the keeper changes: a new keeper grants nothing for `OFFER_SECONDS`. By
then each turn of the former keeper is either given up or told to the replicas, of which the new
keeper is one. Without step 2, a zone that dies with both the keeper and a caller would leave a call
running that nobody knows of. If a caller dies, its function may still be at work, so its turn lasts
until the timeout.

What would break it: a function that runs on after the timeout, or a new keeper that has missed step
2 and all its repeats, because it has restarted or was cut off until the caller died.
"""
