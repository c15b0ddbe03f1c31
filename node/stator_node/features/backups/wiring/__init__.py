"""Puts backups together, with one module for each role. `feature.py` imports what it needs."""
