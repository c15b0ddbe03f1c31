"""Table objects, both ways: specs go to the supervisor, clients' change requests to the object.

In: a table's key from the queue, change requests from supervisors. Begin with `reconcile.py`.
"""
