"""Who has a replica of which table. Runs where the catalog is.

In: clients' operations on replicas, and other Regions' messages. Out: `Table.replication`, by which
the partitions replicate. No read or write of an item waits for anything here.
"""
