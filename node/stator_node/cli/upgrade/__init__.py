"""`stator upgrade`: show the format level, or finalize an upgrade."""
