"""What the pages of items need: exact JSON, searches, files, and careful writes."""
