"""What a partition decides about transactions: their actions, locks, decisions and tokens.

In: checked actions, and a view of the partition. Out: the writes of one step and its verdict.
Called by `stator_node.engine.transactions`. docs/design/transactions.md has the protocol.
"""
