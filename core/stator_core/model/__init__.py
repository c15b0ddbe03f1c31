"""The data model: values, keys, tables, expressions, policies, and the bytes that store them."""
