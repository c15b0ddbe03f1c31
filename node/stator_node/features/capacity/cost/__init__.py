"""Estimates what tables would cost on AWS. Runs beside the catalog.

In: a price file (`prices.toml` unless another is named), the history of consumed units, and the
tables' sizes. Out: the answer of StatorEstimateCost, and metrics.
"""
