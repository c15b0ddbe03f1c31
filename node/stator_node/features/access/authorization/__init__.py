"""Authorizes each client request against IAM policies before it is executed.

`authorizer.py` is the executor that both servers ask. What a request asks for is derived by
`stator_core.features.access.authorization`, and decided by `stator_core.model.policies`.
"""
