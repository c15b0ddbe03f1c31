"""Finds the keys of a table that are read, written and throttled most (Contributor Insights).

It counts stored keys and their units in sketches, keeps those by minute, and makes reports of them.
"""
