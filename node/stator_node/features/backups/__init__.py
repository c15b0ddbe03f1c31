"""Backups: the archive in an object store, and the restores, exports and imports that use it.

`archive/` writes and reads the archive. `jobs/` answers the operations: a restore begins in
`jobs/restore/restores.py`. `files/` reads and writes the objects of imports and exports.
"""
