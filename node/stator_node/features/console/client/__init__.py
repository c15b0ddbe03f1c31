"""Asks a gateway as any client does, with the key of whoever uses the console."""
