"""The replicas of one pod: their Raft, their logs, their snapshots.

In: messages, proposals and time, from `storage_node/`. Out: messages to peers, applied entries.
"""
