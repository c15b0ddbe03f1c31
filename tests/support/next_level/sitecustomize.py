"""With this directory on its PYTHONPATH, a process is a release with one more format level."""

from stator_core import format_level

format_level.NEWEST += 1
