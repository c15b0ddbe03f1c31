"""Query and Scan: from a request to a range of keys, and from stored items to a page.

The node's `operations/` parses them; its replica feeds the reader of a page.
"""
