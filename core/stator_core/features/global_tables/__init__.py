"""Global tables: the agreement on replicas, batches of items, and strong tables' log."""
