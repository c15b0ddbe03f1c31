"""Encryption at rest: the store that encrypts, its data keys, and the keys of tables."""
