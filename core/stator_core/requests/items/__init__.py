"""Requests for items by their keys: Put, Get, Update, Delete and the two batches.

In: JSON, from the node's `operations/`. Out: a checked request, and what it makes of an item.
"""
