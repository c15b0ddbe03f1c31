"""A cluster's control store, kept in the system partition, and the epochs of its supervisors.

The promise: only one supervisor can change the records, and nothing that leaves the control role
rests on a record that could be lost. No clock is trusted for this. See docs/design/supervisor.md.

1. A supervisor leads by claiming the next *epoch* in the partition's log
   (`supervisor/election.py`). The partition then refuses writes of older epochs
   (`storage_node/requests/system_requests.py`).
2. It loads the records only after its claim (`folder_copy.py`), so it has all that were committed.
3. Its writes change a local copy at once, and are replicated in order (`replicated_store.py`). So
   their effects must wait for the commit: answers in `replicated_leadership.py`, commands to nodes
   in `epochs.py`, and writes to the object store in `confirmed_objects.py`.

What would break it: sending a command before its record is committed. A supervisor would create
partition 7 and die, and its successor would give the id 7 to another partition.
"""
