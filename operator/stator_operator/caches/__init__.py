"""Reconciles a Cache, and keeps it and the cluster of `aws dax` alike."""
