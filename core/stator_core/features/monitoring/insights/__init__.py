"""Contributor insights: which keys of a table are read, written and throttled most.

In: stored keys and their units, and times. Out: sketches, kept by minute, and reports of them.
"""
