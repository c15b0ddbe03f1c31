"""Backups, recovery, restores, exports and imports: the operations, and the jobs behind them.

In: operations by name (`service.py`), where the catalog is. Out: retained points in the archive,
new tables and files.

A *job* (`jobs.py`) is durable, and runs in the control role. `workers.py` gives its shares to
storage nodes as *tasks* (`tasks.py`). `restore/` and `transfer/` have the kinds of both.
"""
