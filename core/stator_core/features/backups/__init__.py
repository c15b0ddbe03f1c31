"""Backups: the archive's objects, and the requests for backups, restores, exports and imports."""
