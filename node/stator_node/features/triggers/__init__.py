"""Triggers: the control role keeps them, and each partition's leader calls their functions."""
