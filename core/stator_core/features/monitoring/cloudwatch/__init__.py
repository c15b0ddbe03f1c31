"""Implements CloudWatch's requests, statistics, metric math and alarms for `AWS/DynamoDB`.

It takes a request's JSON and points by minute, and returns an answer's JSON or an alarm's next
state, or raises `ServiceError`. `history_format.py` defines how the points are stored.
"""
