"""SearchVectors. The engine keeps a vector index's entries, as it keeps a global index's.

This feature holds their vectors in memory, follows the writes, and finds the nearest. Only
`arrays/` imports NumPy and FAISS, and it is imported when a vector index is first loaded.

A vector index is a global index, so the engine feeds, splits, moves, encrypts and backs it up. Each
replica derives its own HNSW graph, so none is replicated. FAISS builds it, because usearch's Python
API has no filter. Writes go to new arrays and a copy of the graph, so a search takes no lock and
waits for no build. Loading needs the interpreter, so it runs in the scheduler's slices.

Only a graph's links and a fingerprint of each node are saved. Its file therefore needs no
encryption, is a tenth as large as with the vectors, and costs only a build if it is lost.

An entry has the vector's digits as one string, which comes back as it was written and is read much
faster than a list. An index's partitions split at 512 MiB, which bounds a graph, but one HASH value
stays in one partition. After a merge, move or restart, a replica reads its entries again while the
others answer.

A graph is built only on idle cores, unless searches wait for it. While all cores are busy, the
building thread can hold the interpreter for a tenth of a second.
"""
