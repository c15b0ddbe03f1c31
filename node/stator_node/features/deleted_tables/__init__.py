"""Keeps deleted tables for a while, and lists, undeletes and purges them."""
