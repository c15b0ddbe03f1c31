"""Authorizes each client request against IAM policies before it is executed.

`guard.py` is the executor that both servers ask. What a request asks for is derived by
`stator_core.permissions`, and decided by `stator_core.policies`.
"""
