"""The arguments and the output of `stator migrate`."""
