"""What all requests share: the shapes and constraints of members, and the order of checks.

In: a request's JSON, from the rooms beside this one. Out: checked members, or DynamoDB's error.
"""
