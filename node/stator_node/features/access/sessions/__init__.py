"""Temporary credentials at a gateway: STS, session tokens and bearer tokens.

In: the account that the gateway knows, and tokens. Out: encrypted sessions, and callers. Nothing
here is stored, and nothing asks another process.
"""
