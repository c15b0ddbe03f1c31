"""Capacity: auto scaling, cost estimates, and the quotas of `--strict`."""
