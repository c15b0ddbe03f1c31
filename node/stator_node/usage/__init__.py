"""What processes have counted, on its way to where the catalog is.

Meters and gateways are sources of `news.py`; CloudWatch's history and insights are its sinks.
"""
