"""Decides how `stator migrate` copies a table that is in use, and when it is safe to switch."""
