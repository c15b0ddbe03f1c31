"""Makes the compiled build: the same source, with the modules of `modules.txt` compiled by mypyc.

`python -m compiling` installs it into a directory, and `hatch_hook.py` puts it into a wheel.
`docs/design/compiled.md` says what compiled code must not do.
"""
