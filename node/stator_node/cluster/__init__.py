"""What every process of a cluster knows, and how it asks the others.

In: the reports of storage pods. Out: who leads what, and errands that find that leader. Used by
gateways, the supervisor and the feeders of indexes.
"""
