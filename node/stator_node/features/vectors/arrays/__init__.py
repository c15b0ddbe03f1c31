"""Vectors as arrays, and their graphs: all that imports NumPy and FAISS.

Nothing here knows the store or the event loop. An array is never changed once it is made, so
threads search and merge without locks.
"""
