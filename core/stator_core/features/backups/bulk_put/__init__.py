"""Bulk puts: their requests, the records of their input, the writes, and what is told of them.

A bulk put reads records from a client's bucket and writes each to a table that is in use, as
PutItem would. Called by `stator_node.features.backups.jobs`, which does the input and output.
"""
