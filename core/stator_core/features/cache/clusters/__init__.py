"""The operations of `aws dax`, as functions from records and a request to changes and an answer."""
