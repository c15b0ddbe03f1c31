"""Counts keys where requests are served, and reports the hottest.

The keys that meters see travel as deltas to the control role. That answers DynamoDB's and
CloudWatch's operations on Contributor Insights from them, and exports metrics.
"""
