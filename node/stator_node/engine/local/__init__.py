"""One process that holds everything: `stator local` without zones.

In: requests from the servers. It answers them from one store, and does the work of tables itself.
"""
