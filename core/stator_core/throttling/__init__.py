"""Holding tables to their units: what each is given, what it has spent, and who is refused.

A process that serves items has a `Meter` for each table. In a cluster the supervisor keeps the
true balances and shares them out (`sharing.py`).
"""
