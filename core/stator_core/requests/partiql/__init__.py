"""PartiQL: from a statement to the requests that exist, and from their answers to its answer.

The text is read (`grammar`), checked and put into the trees of `expressions`
(`support`, `literals`, `operands`, `conditions`, `changes`, `statement`), and planned for its
table (`plans`, `branches`, `select`, `writes`). Nothing here reads or writes an item.
"""
