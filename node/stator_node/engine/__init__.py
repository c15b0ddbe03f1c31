"""The engine: stores items, keeps them in three zones, and answers the operations on them."""
