"""A cluster's gateway: holds no data, and routes each request to its partitions.

In: requests from the servers. Out: partition calls to storage pods, table operations to the
supervisor.
"""
