"""The command line: parses arguments and prints. `processes/` has the servers that it starts."""
