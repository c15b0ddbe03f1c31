"""The texts and pictures that `write_pages.py` makes of a run's figures."""
