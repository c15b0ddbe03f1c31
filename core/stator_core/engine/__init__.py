"""The engine's decisions: a partition's state, placement, transactions and throttling."""
