"""Judging each client's request by policies, before anything else is done with it.

`guard.py` is the executor that both doors ask. What a request asks for is derived by
`stator_core.permissions`, and decided by `stator_core.policies`.
"""
