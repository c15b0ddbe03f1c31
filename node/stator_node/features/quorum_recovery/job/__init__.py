"""The supervisor's side of a recovery.

`service.py` starts a job for each seal that it finds, and tells the nodes how far that is.
`recovering.py` is the job. It has each table filled by `filling.py`, whose tasks read by
`reading.py`, and takes a lost pool's records from `former_pool.py`, which
`decided_settings.py` stores.
"""
