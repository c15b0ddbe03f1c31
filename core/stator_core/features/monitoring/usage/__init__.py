"""Samples of usage in CloudWatch's terms: the types that their producers and readers share."""
