"""Plans the requests that bring a table to the spec of its `Table` object.

Out: DynamoDB's own requests, one at a time. Called by the supervisor and by the operator.
"""
