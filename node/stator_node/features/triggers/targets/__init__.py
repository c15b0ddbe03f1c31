"""Calls a target over HTTP: as Lambda's Invoke, with CloudEvents, or as Kinesis' PutRecords."""
