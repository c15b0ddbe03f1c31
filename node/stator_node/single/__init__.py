"""One process that holds everything: `stator local` without zones.

In: requests from the doors. It answers them from one store, and does the work of tables itself.
"""
