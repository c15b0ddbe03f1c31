"""Keeps running totals of usage by table, for Prometheus."""
