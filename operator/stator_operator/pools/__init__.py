"""The reconcile of a StoragePool: observe, plan, apply, say.

In: a pool's key, from the queue. Out: its children and its status. Begin with `reconcile.py`.
"""
