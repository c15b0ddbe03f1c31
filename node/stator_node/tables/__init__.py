"""The catalog, and the life of tables from CREATING to gone.

In: table operations. Out: durable descriptors, and work for `single/` or `supervisor/` to do.
"""
