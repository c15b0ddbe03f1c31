"""CloudWatch for the metrics of `AWS/DynamoDB`: its requests, statistics, metric math and alarms.

In: a request's JSON, and points by minute. Out: an answer's JSON, an alarm's next state, or a
`ServiceError`. `history_format.py` is how the points are stored.
"""
