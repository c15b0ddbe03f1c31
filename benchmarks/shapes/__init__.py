"""`make bench-shapes`: what aged servers and uneven data cost, each compared with an aim.

A shape is a function that takes a `subjects.Run`, starts servers from it, and yields `Figure`s.
It calls `Subject.upgrade` between loading and measuring, and has a line in `__main__.SHAPES`.
"""
