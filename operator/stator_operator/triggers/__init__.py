"""Reconciles Triggers, and removes from pools the mappings of those that are gone."""
