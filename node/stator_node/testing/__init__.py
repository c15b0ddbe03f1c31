"""For people's own tests: the pytest fixture `stator`, and the servers behind it.

pytest imports this directory in every project beside the package, so only `forking.py` imports the
server, and that runs in a process of its own.
"""
