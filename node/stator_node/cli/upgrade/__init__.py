"""`stator upgrade`: check a data directory, show the format level, or finalize an upgrade."""
