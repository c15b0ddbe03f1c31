"""The requests on backups, point-in-time recovery and restores.

In: bodies, and the archive's pins and windows. Out: answers, or the definition of a new table.
"""
