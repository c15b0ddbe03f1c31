"""The text of a statement to its tree. Nothing here knows a table or a parameter's value."""
