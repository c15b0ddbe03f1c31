"""The control role's work on the archive: timelines, retained points, and removal of old data."""
