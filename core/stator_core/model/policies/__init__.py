"""The language of IAM's policies, and the decision whether a principal may do something.

In: a policy's JSON (`documents.parse`), a `Principal` and an `Ask`. Out: a `Decision` with AWS's
reason (`decisions.decide`), or a `Plan` that leaves only what differs between requests
(`plans.plan`). A Deny wins, and so does doubt.
"""
