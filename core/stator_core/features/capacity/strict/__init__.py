"""The rules of DynamoDB that Stator keeps only with `--strict`.

In: a change of a table, and the time. Out: the change, or DynamoDB's refusal.
"""
