"""Encryption at rest: a store that seals what another one keeps, and the keys that it does so with.

In: plain keys and values through `doors.ItemStore`, and a `KeySource`. Out: sealed ones for the
store below. Nothing above the store sees a sealed byte, so each folder has keys of its own.
"""
