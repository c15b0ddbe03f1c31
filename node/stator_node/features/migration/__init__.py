"""Runs `stator migrate`. It plays no role: it is a client of the public API on both sides.

boto3 blocks, so this is the one feature that works in threads. Only this package imports it.
"""
