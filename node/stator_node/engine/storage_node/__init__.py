"""A storage pod: its replicas and feed consumers, and the requests that it answers.

In: frames from gateways, peers and the supervisor. Out: answers and reports.
"""
