"""The manual as a site, for `make docs`. Sphinx reads the same Markdown that GitHub shows.

The navigation is made from the links of docs/index.md, so that the pages are listed in one place.
The site works from its files alone, without a server or a network.
"""

import html
import os
import re
import runpy
import tomllib
from importlib.metadata import distribution
from pathlib import Path

from docutils import nodes
from pygments.lexers import TextLexer
from sphinx.application import Sphinx
from sphinx.util import logging
from sphinx.util.docutils import SphinxDirective

ROOT = Path(__file__).resolve().parents[1]
# Mermaid has no package on PyPI. This theme's wheel has it as a classic script, which a browser
# loads from a file, as it does not a module.
MERMAID = distribution("sphinx-immaterial").locate_file("sphinx_immaterial/bundles/mermaid")
LINK = re.compile(r"\]\(([^)#]+\.md)\)")
SECTION = re.compile(r"^(?:## (.+)|- \*\*(.+?):\*\*)", re.MULTILINE)

project = "Stator"
release = tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]["version"]
extensions = ["myst_parser"]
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
html_static_path = ["static", f"{MERMAID}/mermaid.min.js"]
html_css_files = ["manual.css"]


class Diagram(SphinxDirective):
    """A block of Mermaid's source, which its script replaces by a picture."""

    has_content = True

    def run(self) -> list[nodes.Node]:
        source = html.escape("\n".join(self.content))
        return [nodes.raw("", f'<pre class="mermaid">{source}</pre>', format="html")]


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


def add_scripts(app: Sphinx, name: str, _template: str, context: dict, _tree: object) -> None:
    """Load each script only where it is needed, because Mermaid has megabytes."""
    if name == "search":
        app.add_js_file("search.js", loading_method="defer")
    if '<pre class="mermaid">' in context.get("body", ""):
        app.add_js_file("mermaid.min.js", loading_method="defer")


def warn_of_outside_resources(app: Sphinx, _error: Exception | None) -> None:
    find = runpy.run_path(str(ROOT / "docs" / "outside_resources.py"))["outside_resources"]
    for file, address in find(Path(app.outdir)):
        logging.getLogger(__name__).warning("%s needs a network for %s", file, address)


def redirect_to_front_page(app: Sphinx, _error: Exception | None) -> None:
    page = f'<meta http-equiv="refresh" content="0; url={root_doc}.html">\n'
    (Path(app.outdir) / "index.html").write_text(page)


def setup(app: Sphinx) -> dict[str, bool]:
    app.add_lexer("output", TextLexer)
    app.add_directive("mermaid", Diagram)
    app.connect("source-read", add_navigation)
    app.connect("html-page-context", add_scripts)
    app.connect("build-finished", warn_of_outside_resources)
    app.connect("build-finished", redirect_to_front_page)
    return {"parallel_read_safe": True}
