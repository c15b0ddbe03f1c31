"""What `stator …` starts: the command line, and the wiring of each kind of process.

In: arguments, from `__main__.py`. Out: a process that serves, and its exit code.
"""
