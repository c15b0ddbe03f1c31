"""Scans of large key ranges, and the worker process that keeps them off the event loop."""
