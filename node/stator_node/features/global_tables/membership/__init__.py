"""The control plane of global tables: which Region has which replica. Runs beside the catalog.

In: clients' operations on replicas, and other Regions' messages. Out: `Table.replication`, by which
the partitions replicate. No read or write of an item waits for anything here.
"""
