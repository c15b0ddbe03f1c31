"""What a table is: its descriptor, its states, its ARNs, and how DescribeTable shows it.

Requests make and change descriptors, the node's catalog stores them, every item request reads one.
"""
