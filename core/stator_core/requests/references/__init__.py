"""Which tables a request names, and whether a name or ARN means a table of this Region.

`members.py` finds the names and ARNs in any request. `resolver.py` refuses those of another Region
or account, so that all code after it can find a table by its name alone.
"""
