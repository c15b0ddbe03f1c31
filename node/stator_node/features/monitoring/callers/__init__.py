"""Answers StatorListCallers from the counts that each gateway keeps for itself.

No pod can open a connection to a gateway. So each gateway leaves one request waiting at the
supervisor (`answering.py`), which answers it with a question when somebody asks (`asking.py`). The
gateway's next request carries its summary, and waits in turn. While nobody asks, no counts travel.

A Prometheus label for the principal would let clients decide how many series there are. Every
request is counted, because a sample would miss a rare client that is always denied.
"""
