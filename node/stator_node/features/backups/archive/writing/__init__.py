"""Writes changes, bases and the pool's records to the object store."""
