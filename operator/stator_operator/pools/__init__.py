"""Reconciles a StoragePool: observe, plan, apply, write the status.

In: a pool's key, from the queue. Out: its children and its status. Begin with `reconcile.py`.
"""
