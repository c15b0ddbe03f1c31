"""DynamoDB's expressions: text and placeholders in, compiled conditions, updates and paths out.

The way of one expression: `tokens.py` cuts the text, `parser.py` and `update_parser.py` build the
tree of `syntax.py`, `substitutions.py` holds the request's `#names` and `:values`, and one module
per kind of expression compiles the tree: `evaluate.py`, `update.py`, `projection.py`,
`key_condition.py`. `legacy.py` brings the older parameters to the same compiled types.

Parsing takes a hundred microseconds and evaluating a few, so expressions are compiled into closures
and cached. The caches are bounded, so a flood of texts evicts others, and they hold no errors or
legacy parameters. Interpreting the tree would cost a dispatch for each node. No source is
generated, because clients' text must never reach `exec`. A parser generator could not give
DynamoDB's errors.
"""
