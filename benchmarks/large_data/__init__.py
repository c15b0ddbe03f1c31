"""The parts of `disk.py`, which measures data that is larger than memory."""
