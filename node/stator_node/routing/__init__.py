"""A gateway of a cluster: it holds no data and knows whom to ask.

In: requests from the doors. Out: errands to storage pods, table operations to the supervisor.
"""
