"""Decides what to do with a pool, from its desired and observed state. All of it is pure."""
