"""Bulk puts: their requests, the records of their input, their writes and their outputs.

A bulk put reads records from a client's bucket and writes each to a table that is in use, as
PutItem would. Called by `stator_node.features.backups.jobs`, which does the input and output.
"""
