"""Executes DynamoDB's operations, from a JSON body to an answer, wherever the data lies.

In: an operation's name and body, from a router or a storage pod. It parses and checks the body,
and asks a replica.
"""
