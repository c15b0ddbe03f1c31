"""The catalog, and the lifecycle of tables from CREATING to deleted.

In: table operations. Out: durable descriptors, and work for `local/` or `supervisor/` to do.
"""
