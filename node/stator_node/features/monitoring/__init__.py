"""Serves usage by minute, CloudWatch's metrics and alarms, hot keys and the busiest callers."""
