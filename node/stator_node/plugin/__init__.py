"""`kubectl stator`: a running pool seen, and steered, from where `kubectl` works.

In: a person's words, through `kubectl`. Out: tables and reports to read, and calls of `kubectl`,
also of `stator cluster` in the supervisor's pod. No other room imports it.
"""
