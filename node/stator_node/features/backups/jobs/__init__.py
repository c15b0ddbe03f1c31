"""Backups, recovery, restores, exports and imports: the operations, and the jobs behind them.

`service.py` answers the operations, in the control role. One that takes long starts a *job*
(`jobs.py`), whose *facts* (`facts.py`) are stored so that it goes on after a restart. A job divides
its work into *shares*, and `workers.py` has each done as a *task* (`tasks.py`), usually on a
storage node. A task stops after each *step* until the job has saved its progress. `restore/` and
`transfer/` have the kinds of jobs and tasks.
"""
