"""The Kubernetes API: requests, watches, the Lease, the work queue, Events and statuses.

Out: the keys of objects to look at. In: what reconciles read and write.

Little of the `kubernetes` package is used. Its `Watch` does not list again, its models drop fields,
its dynamic client needs a cache file, and its election makes no check before writes.
"""
