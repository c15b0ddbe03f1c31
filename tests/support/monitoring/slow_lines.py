"""Reads the lines of slow requests out of a log."""

import re


def slow_lines(log, title="slow request"):
    """The fields of each line, by name."""
    return [dict(re.findall(r"(\w+)=(\S+)", line)) for line in re.findall(f"{title}: (.*)", log)]
