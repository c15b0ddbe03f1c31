"""Finds what a browser would fetch from a network to show the site, which must work without one."""

import re
from pathlib import Path

ADDRESS = r"""["']?((?:https?:)?//[^"'\s)>]+)"""
# A reader may follow a link, so `a` is not among these elements.
ELEMENT = re.compile(r"<(?:script|link|img|iframe|source)\b[^>]*?\b(?:src|href)=" + ADDRESS)
INLINE_CODE = re.compile(r"<(script|style)\b[^>]*>(.*?)</\1>", re.DOTALL)
IMPORT = re.compile(r"(?:\burl\(|\bimport\s*\(?|\bfrom)\s*" + ADDRESS)


def outside_resources(site: Path) -> list[tuple[Path, str]]:
    """Return each outside script, style, font or picture, with the file that refers to it."""
    return [
        (file.relative_to(site), address)
        for file in sorted(site.rglob("*"))
        if file.suffix in {".html", ".css"}
        for address in _addresses(file)
    ]


def _addresses(file: Path) -> list[str]:
    text = file.read_text(encoding="utf-8")
    if file.suffix == ".css":
        return IMPORT.findall(text)
    inline = "\n".join(code for _, code in INLINE_CODE.findall(text))
    return ELEMENT.findall(text) + IMPORT.findall(inline)
