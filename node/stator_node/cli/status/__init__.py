"""`stator status` says whether a server is well, and if not, what to do.

`asking.py` sends the requests of the other status commands, `findings.py` judges their answers,
`remedies.py` has the advice, and `verdict.py` prints the result.
"""
