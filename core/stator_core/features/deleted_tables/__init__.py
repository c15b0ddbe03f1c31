"""Deleted tables that are kept for a while: the requests about them, and their bounds."""
