"""Throttling in one process: its tables' meters, and fairness between tables at a gateway."""
