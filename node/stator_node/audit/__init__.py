"""Putting clients' requests on record: in a file, on standard output, or in a table.

`auditor.py` stands outside the guard and makes records, `trail.py` holds them until a sink has
them. Invariant: a sink that fails or stalls holds up management changes, and nothing else.
"""
