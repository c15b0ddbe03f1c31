"""What a `Table` object specifies, and the requests that bring a table there."""
