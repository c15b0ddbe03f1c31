"""What makes a process part of a Region: its flags, and the wiring that they turn on."""
