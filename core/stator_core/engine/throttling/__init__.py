"""Throttling: the units that each table has and has spent, and which requests are refused.

A process that serves items has a `Meter` for each table. In a cluster the supervisor keeps the
true balances and shares them out (`sharing.py`).
"""
