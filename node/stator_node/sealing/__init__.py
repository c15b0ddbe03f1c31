"""Encryption at rest: a store that encrypts what it writes to another, and its keys.

In: plain keys and values through `doors.ItemStore`, and a `KeySource`. Out: encrypted ones for the
store below. Nothing above the store sees an encrypted byte, so each folder has keys of its own.
"""
