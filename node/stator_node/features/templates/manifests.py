"""Writes objects as YAML that Kubernetes reads as they are meant."""

from __future__ import annotations

import re
from typing import Any

import yaml


class _Dumper(yaml.SafeDumper):
    def ignore_aliases(self, data: Any) -> bool:
        return True


def _text(dumper: yaml.SafeDumper, text: str) -> yaml.ScalarNode:
    """Quote every text but a plain word.

    Kubernetes reads `N` as false and `1e3` as a number, and PyYAML would leave them bare.
    """
    is_word = re.fullmatch(r"[A-Za-z][\w./-]+", text, re.ASCII)
    return dumper.represent_scalar("tag:yaml.org,2002:str", text, None if is_word else '"')


_Dumper.add_representer(str, _text)


def text_of(objects: list[dict[str, Any]]) -> str:
    text: str = yaml.dump_all(objects, Dumper=_Dumper, sort_keys=False, width=100)
    return text
