"""Reads what earlier releases have stored, and hands the engine today's types.

Only `processes/` and `cli/` import this package, so nothing else knows of an earlier format.
`converters.py` lists the functions for records that cannot be rewritten in place. `folders.py`
migrates a data directory, and `control_records.py` a control store, by the list in `steps.py`.
"""
