"""`kubectl stator`: inspects and operates a running pool, wherever `kubectl` works.

In: command-line arguments, through `kubectl`. Out: tables and reports to read, and calls of
`kubectl`, also of `stator cluster` in the supervisor's pod. No other package imports it.
"""
