"""PartiQL: from a statement to the requests that exist, and from their answers to its answer.

The text is read (`grammar`), checked and put into the trees of `expressions`
(`support`, `literals`, `operands`, `conditions`, `changes`, `statement`), and planned for its
table (`plans`, `branches`, `select`, `writes`). Nothing here reads or writes an item.

The gateway translates statements, so routing, locks, indexes and capacity need no second path on
the nodes. The parser does not recurse, because DynamoDB accepts a thousand parentheses. The
NextToken is not signed: that would need a shared secret, and a forged one only skips or repeats the
sender's own rows.
"""
