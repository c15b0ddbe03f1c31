"""What a table would cost on AWS.

In: the text of a price file, a table, its size, and its units by minute. Out: dollars a month.
"""
