"""Table objects, both ways: an object's wish to the supervisor, a client's ask to the object.

In: a table's key from the queue, asks from supervisors. Begin with `reconcile.py`.
"""
