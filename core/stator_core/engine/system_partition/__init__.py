"""The system partition, which holds a cluster's control store: its records, lease and birth.

The promise: only one supervisor at a time changes the control store, even if a replaced one still
runs and believes that it leads. It holds because:

- A supervisor leads by claiming the next *epoch* in the partition's `Head` (`head.py`). A claim
  names the epoch that it follows, so of two rivals only one succeeds.
- Every write names its epoch, and is checked against the head and logged with it in one entry
  (`storage_node/requests/system_requests.py`). After a claim, no write of an earlier epoch is
  accepted.
- Answers and commands wait until the writes that they follow from are committed
  (`system_partition/leadership.py`, `system_partition/epochs.py`), so the successor finds those
  records. A node refuses commands of an older epoch than it has seen
  (`storage_node/requests/epoch_requests.py`).

The lease and `candidates.py` decide only when the epoch changes hands. What would break it:
trusting the lease in place of the epoch. A supervisor that was paused past its lease would wake,
and give a new table an identifier that its successor has already used. See
docs/design/supervisor.md.
"""
