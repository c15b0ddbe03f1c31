"""A storage pod: the requests that it answers, its reports, and the wiring of its parts.

`node.py` builds it. `requests/` answers the frames that it receives, and `replica_reports.py` says
what it holds. The replicas themselves run in `engine/replicas/`.
"""
