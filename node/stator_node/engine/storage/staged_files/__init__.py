"""Files on their way into a store: how they are written, kept and ingested."""
