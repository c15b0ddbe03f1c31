"""Temporary credentials at a gateway: STS, and who a session or a bearer token is.

In: the account that the gateway knows, and tokens. Out: sealed sessions, and callers. Nothing here
is stored, and nothing asks another process.
"""
