"""`stator log-level`: show the log level of all processes, or change it for a while."""
