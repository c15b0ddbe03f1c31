"""Decides what the objects of other namespaces may do with a pool that teams share.

The supervisor does whatever the operator asks, so the operator must check each request that it
makes for a team. `shares.py` says which namespace may manage a table, `quota.py` whether a
table fits, and `sharing.py` reads what both need. `access/team_keys.py` gives each team its key.
"""
