"""Backups, recovery, restores, exports and imports: the operations, and the jobs behind them.

In: operations by name (`service.py`), where the catalog is. Out: retained points in the archive,
new tables and files.
"""
