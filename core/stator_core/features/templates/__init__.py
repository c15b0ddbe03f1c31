"""Tables and functions from the files that people have, and the requests that make them.

`kinds.py` tells what kind of file a document is, and one module for each kind turns it into the
types of `template.py`. `changes.py` compares those with a server's tables, and `objects.py` makes
Kubernetes objects of them.

A template is data. Its functions and variables are resolved only when a table asks for a value
(`values.py`), so what other resources need from AWS, from the environment or from a program is
never missed. What a table needs and nobody has given is refused with its file, its line and the
flag that supplies it, before any request is planned.
"""
