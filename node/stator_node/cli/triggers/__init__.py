"""`stator triggers`: what each trigger waits for, and its dead letters."""
