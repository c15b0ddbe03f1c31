"""Monitoring: usage by minute, CloudWatch's metrics and alarms, and the hottest keys."""
