"""Executes DynamoDB's operations, from a JSON body to an answer, wherever the data lies.

A router or a storage pod passes an operation's name and body. The operation parses and checks the
body, and has `commit/item_executor.py` read or write. Begin with `items.py`.
"""
