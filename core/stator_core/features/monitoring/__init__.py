"""Computes usage by table, CloudWatch's metrics and alarms, hot keys and the busiest callers."""
