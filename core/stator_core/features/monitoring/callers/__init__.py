"""Ranks the busiest callers by principal, table and operation, in bounded memory."""
