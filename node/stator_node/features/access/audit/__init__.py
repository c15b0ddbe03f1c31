"""Writes an audit log of client requests to a file, standard output or a table.

`auditor.py` stands outside the authorizer and makes records, `record_queue.py` holds them until a
sink has them. Invariant: a sink that fails or stalls holds up management changes, and nothing else.
"""
