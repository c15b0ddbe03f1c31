"""A cluster's gateway: holds no data, and routes each request to its partitions.

`router.py` sends item operations to the storage pods, and `remote_tables.py` table operations to
the supervisor. `cluster_client/partition_call.py` explains which requests may be repeated.
"""
