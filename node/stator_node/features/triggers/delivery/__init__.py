"""Sends a partition's changes to a trigger's target, in order and at least once."""
