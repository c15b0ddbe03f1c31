"""The language of IAM's policies, and the decision whether a principal may do something.

In: a policy's JSON (`documents.parse`), a `Principal` and an `Ask`. Out: a `Decision` with AWS's
reason (`decisions.decide`), or a `Plan` that leaves only what differs between requests
(`plans.plan`). A Deny wins, and so does doubt.

What is known of a principal, action and resource is evaluated ahead, so a LeadingKeys policy takes
0.2 µs instead of 9. A cache by request would not help, because keys and times differ. Wildcards are
not regular expressions, because those backtrack. Cedar and Rego were rejected: people have IAM's
policies, and a translation could not explain refusals.
"""
