"""Stores the IAM account and distributes it to every gateway.

`book.py` keeps it where the catalog is, and answers IAM. `directory.py` is what a gateway knows of
it, and `fetching.py` brings that from the supervisor. What an account is: `stator_core.accounts`.
"""
