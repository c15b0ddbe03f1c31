"""Backups, restores and rehearsals as objects: a pure planner for each kind, and one reconcile."""
