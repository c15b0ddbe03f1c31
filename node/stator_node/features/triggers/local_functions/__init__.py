"""The functions that `stator local` serves itself: Python handlers, and runtimes that attach."""
