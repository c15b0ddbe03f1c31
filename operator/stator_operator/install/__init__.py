"""What is generated for the chart: the CRDs, and the rules of the operator's role.

Called by `make crds`. The chart's Job runs `apply_crds.py`, whose name charts and images of
different versions share.
"""
