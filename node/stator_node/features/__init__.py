"""What Stator has beside tables and items. Each folder is one feature.

Its `feature.py` says what it adds to the roles of a process, and `processes/features.py` lists
them all. Features import each other only as `pyproject.toml` allows.
"""
