"""Stores the IAM account and distributes it to every gateway.

`account_store.py` keeps it where the catalog is, and answers IAM. `account_cache.py` is what a
gateway knows of it, and `account_sync.py` brings that from the supervisor. What an account is:
`stator_core.features.access.accounts`.
"""
