"""What the pages of tables need beside their views: parts, forms, shards, charts and samples."""
