"""Builds the files of a release, for `make release`."""
