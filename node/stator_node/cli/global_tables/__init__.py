"""The flags that make a process part of a Region, their wiring, and `stator regions`."""
