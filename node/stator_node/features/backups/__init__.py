"""Backups: the archive in an object store, and the restores, exports and imports that use it."""
