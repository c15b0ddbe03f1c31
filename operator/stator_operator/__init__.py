"""The Kubernetes operator: reconciles pods, volumes and Services with Table and StoragePool.

In: objects of the Kubernetes API, and what supervisors say. Out: the children of pools, statuses,
Events, and requests to supervisors. `stator-operator` starts it; begin with `operator_process.py`.
"""
