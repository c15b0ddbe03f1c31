"""Reads and writes the file formats of imports and exports: DynamoDB JSON, Ion and CSV.

In: an object's bytes, or items. Out: rows (`reading.py`), or lines and manifests (`writing.py`).
Invariant: memory does not grow with a file, whatever it holds.
"""
