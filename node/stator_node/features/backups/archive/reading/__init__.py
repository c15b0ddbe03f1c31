"""Reads a table as of any moment, from the object store alone."""
