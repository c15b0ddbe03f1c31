"""The Kubernetes API: requests, watches, the Lease, the work queue, Events and statuses.

Out: the keys of objects to look at. In: what reconciles read and write.
"""
