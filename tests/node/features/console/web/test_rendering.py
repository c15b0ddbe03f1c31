"""Templates print text as text, and figures for people."""

import re
from pathlib import Path

import pytest

from stator_node.features.console.web import rendering

TEMPLATES = Path(rendering.__file__).parents[1] / "templates"


@pytest.mark.parametrize(
    "source,text",
    [
        ("0|size", "0 bytes"),
        ("1536|size", "1.5 KB"),
        ("(2**50)|size", "1,024.0 TB"),
        ("0|number", "0"),
        ("1000|number", "1,000"),
        ("2.501|number", "2.5"),
        ("60|moment", "1970-01-01 00:01:00 UTC"),
        ("['<']|indented", "[\n  &#34;&lt;&#34;\n]"),
        ("table.Missing.Too", ""),
    ],
)
def test_filters(source, text):
    assert rendering.environment().from_string(f"{{{{ {source} }}}}").render(table={}) == text


def test_no_field_lets_markup_through():
    forms = rendering.environment().get_template("forms.html").module
    text = '"></textarea><script>'

    made = [
        forms.input(text, text, text, text, title=text),
        forms.select(text, text, {text: text}, text),
        forms.checkbox(text, text),
        forms.code(text, text, text),
        forms.destroying(text, text, text, text),
        forms.state(text),
    ]

    assert "<script" not in "".join(made)


def test_no_template_switches_escaping_off_or_has_what_the_browser_is_told_to_refuse():
    unwanted = re.compile(r"\|\s*safe\b|autoescape|\sstyle=|<style|<script>|\son[a-z]+=\"")

    assert [it.name for it in TEMPLATES.rglob("*.html") if unwanted.search(it.read_text())] == []
