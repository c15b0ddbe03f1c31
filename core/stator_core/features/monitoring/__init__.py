"""Monitoring: usage by table, CloudWatch's metrics and alarms, and the hottest keys."""
