"""Serves AWS's other services, such as IAM and CloudWatch, at DynamoDB's endpoint.

In: an HTTP request that is none of DynamoDB's. Out: a call of the `Executor` with JSON, and its
answer in the protocol of the request. A new service is an entry of `definitions.SERVICES`.
"""
