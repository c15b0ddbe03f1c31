"""From the table that there is to the one that a `Table` object asks for.

Out: DynamoDB's own requests, one at a time. Called by the supervisor and by the operator.
"""
