"""Global tables: links between Regions, agreement on replicas, and replication of items."""
