"""Contributor insights: counting keys where requests are served, and answering for them.

In: the keys that meters see; operations. Out: news for the process with the catalog, and there the
answers of DynamoDB's and CloudWatch's operations, and figures.
"""
