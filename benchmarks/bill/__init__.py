"""What a pool costs in a month. docs/production/bill.md explains the method.

`cut_out`, `tables`, `stored_items` and `measuring` run the product, and return plain figures.
`sizing`, `traffic`, `archive` and `charges` are arithmetic on those figures, and measure nothing.
"""
