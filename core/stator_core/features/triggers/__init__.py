"""Triggers: what a function is sent, what its answer means, and what follows a failure."""
