"""Contributor insights: counts keys where requests are served, and reports the hottest.

In: the keys that meters see; operations. Out: deltas for the process with the catalog, and there
the answers of DynamoDB's and CloudWatch's operations, and metrics.
"""
