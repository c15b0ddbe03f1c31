"""The data folder, its RocksDB database and their verification. Only this imports rocksdict.

In: batches of keys and values, and Raft's entries. Out: what is stored, or an error that names the
damage. `cli/` opens the stores and hands them to the other packages.
"""
