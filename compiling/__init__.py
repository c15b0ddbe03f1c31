"""Makes the compiled build: the same source, with the modules of `modules.txt` compiled by mypyc.

`python -m compiling` installs it into a directory, and `hatch_hook.py` puts it into a wheel.
`docs/design/compiled.md` says what compiled code must not do.

The C compiler's options for direct calls and the order of blocks, transparent huge pages and
mimalloc are not used, because each gained about 1 % or less.
"""
