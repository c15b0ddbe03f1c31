"""The bytes of what is stored or sent: items, changes, log entries, Raft's messages.

Used by partitions and by the node's storage and transport. Each format has a version, and golden
bytes in its test. The bytes of keys are in `keys/`.
"""
