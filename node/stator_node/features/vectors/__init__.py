"""SearchVectors. The engine keeps a vector index's entries, as it keeps a global index's.

This feature holds their vectors in memory, follows the writes, and finds the nearest. Only
`arrays/` imports NumPy and FAISS, and it is imported when a vector index is first loaded.
"""
