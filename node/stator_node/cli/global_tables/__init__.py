"""The flags that make a process part of a Region, and `stator regions`."""
