"""One module per DynamoDB operation: a request's JSON in, a checked dataclass out.

A wrong request raises DynamoDB's error. Called by the node's `operations/`, `tables/` and routers,
and by features. `members/` holds what the other directories share.
"""
