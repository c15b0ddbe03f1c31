"""Requests about tables: create, describe, update, delete, tags, time to live.

In: JSON, from the node's `tables/` and from `specs/`. Out: a checked request, a new descriptor.
"""
