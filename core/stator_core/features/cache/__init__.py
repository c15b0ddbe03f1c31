"""The cache: what it keeps and for how long, DAX's protocol, and its clusters."""
