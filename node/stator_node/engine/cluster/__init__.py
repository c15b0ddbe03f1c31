"""Each process's view of the cluster, and its calls to the other processes.

In: the reports of storage pods. Out: who leads what, and partition calls that find that leader.
Used by gateways, the supervisor and the feeders of indexes.
"""
