"""The manual as a site, for `make docs`. Sphinx reads the same Markdown that GitHub shows.

The navigation is made from the links of docs/index.md, so that the pages are listed in one place.
"""

import os
import re
import tomllib
from pathlib import Path

from pygments.lexers import TextLexer
from sphinx.application import Sphinx

ROOT = Path(__file__).resolve().parents[1]
LINK = re.compile(r"\]\(([^)#]+\.md)\)")
SECTION = re.compile(r"^(?:## (.+)|- \*\*(.+?):\*\*)", re.MULTILINE)

project = "Stator"
release = tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]["version"]
extensions = ["myst_parser", "sphinxcontrib.mermaid"]
root_doc = "README"
include_patterns = ["*.md", "docs/**.md", "examples/README.md"]
exclude_patterns = [".*", "site", "dist", "**/node_modules"]
# Pygments does not know all of DuckDB's SQL, and then highlights the rest.
suppress_warnings = ["misc.highlighting_failure"]
myst_heading_anchors = 4
myst_fence_as_directive = ["mermaid"]
html_theme = "furo"
html_title = f"Stator {release}"
html_show_copyright = html_show_sphinx = html_copy_source = False
mermaid_version = "11.12.1"
mermaid_height = "auto"


def navigation() -> str:
    """Return a hidden table of contents for each heading and each group of the index."""
    index, listed, parts = (ROOT / "docs" / "index.md").read_text(), {root_doc}, []
    _, *found = SECTION.split(index)
    for heading, group, text in zip(found[::3], found[1::3], found[2::3], strict=True):
        names = [
            os.path.normpath(f"docs/{each}").removesuffix(".md") for each in LINK.findall(text)
        ]
        pages = [each for each in dict.fromkeys(names) if each not in listed]
        if not parts:
            pages.insert(0, "docs/index")
        if pages:
            listed.update(pages)
            options = [":hidden:", f":caption: {heading or group}", ""]
            parts.append("\n".join(["```{toctree}", *options, *pages, "```"]))
    return "\n\n".join(parts)


def add_navigation(_app: Sphinx, name: str, source: list[str]) -> None:
    if name == root_doc:
        source[0] += f"\n\n{navigation()}\n"


def redirect_to_front_page(app: Sphinx, _error: Exception | None) -> None:
    page = f'<meta http-equiv="refresh" content="0; url={root_doc}.html">\n'
    (Path(app.outdir) / "index.html").write_text(page)


def setup(app: Sphinx) -> dict[str, bool]:
    app.add_lexer("output", TextLexer)
    app.connect("source-read", add_navigation)
    app.connect("build-finished", redirect_to_front_page)
    return {"parallel_read_safe": True}
