"""Shows the format level, and finalizes an upgrade. `stator_core.format_level` has the rules."""
