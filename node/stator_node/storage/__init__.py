"""The only importers of rocksdict: the data folder, the database in it, and its verification.

In: batches of keys and values, and Raft's entries. Out: what is stored, or an error that names the
damage. `commands/` opens the stores and hands them to the other rooms.
"""
