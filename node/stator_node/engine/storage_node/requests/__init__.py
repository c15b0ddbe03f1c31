"""The requests that a storage node answers.

Every frame reaches `node_requests.py`, which checks a supervisor's epoch and answers for the pod.
Requests for a partition's data go on to `partition_requests.py`, which checks that the replica may
answer. Other files register their operations with these two: a PutItem is in `item_requests.py`,
and a split in `range_requests.py`.
"""
