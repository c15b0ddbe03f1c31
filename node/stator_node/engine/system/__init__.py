"""A cluster's control store, kept in the system partition, and the epochs of its supervisors.

In: a supervisor's writes and its requests to nodes. Out: requests to the system partition, and a
storage node's answers to them.
"""
