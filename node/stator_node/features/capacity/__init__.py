"""Capacity: sharing units among nodes, fairness, auto scaling, cost estimates, and `--strict`."""
