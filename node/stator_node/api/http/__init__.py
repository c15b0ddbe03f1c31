"""The HTTP server: DynamoDB's JSON protocol.

`server.py` gives each client a `connection.py`. A request passes `parser.py`, `api/admission.py`
and `request.py`. Its operation, body and caller then go to an `Executor`: the stages of
`roles/gateway.py`, with a router behind them. `side_server.py` serves probes and the operator.
"""
