"""Reads templates, and makes their tables as a client of the API. It plays no role."""
