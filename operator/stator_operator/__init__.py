"""The operator: it shapes pods, volumes and Services as Table and StoragePool objects want them.

In: objects of the Kubernetes API, and what supervisors say. Out: the children of pools, statuses,
Events, and requests to supervisors. `stator-operator` starts it; begin with `operator_process.py`.
"""
