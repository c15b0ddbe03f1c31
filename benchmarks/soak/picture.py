"""Draws soaks as SVG: a small chart for each figure, with a line for each soak."""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence
from html import escape

from soak.verdict import Result, curves

COLUMNS = 4
WIDTH, HEIGHT = 240, 118  # of a chart with its labels
LEFT, RIGHT, TOP, BOTTOM = 48, 228, 24, 96  # of the plot within it
LEGEND_HEIGHT = 34
COLOURS = ("#c2410c", "#eab308", "#1d4ed8", "#06b6d4")


def picture(results: Sequence[Result]) -> str:
    """Every vertical axis begins at zero, so that a slope shows the real growth."""
    figures, days = [curves(each) for each in results], results[0].days
    end = f"day {days:g}" if days >= 1 else f"{days * 24 * 60:.0f} minutes"
    width, height = COLUMNS * WIDTH, LEGEND_HEIGHT + math.ceil(len(figures[0]) / COLUMNS) * HEIGHT
    size = f'width="{width}" height="{height}" viewBox="0 0 {width} {height}"'
    parts = [
        f'<svg xmlns="http://www.w3.org/2000/svg" {size} font-family="sans-serif" font-size="11">',
        "<title>What a server costs as it ages</title>",
        f'<rect width="{width}" height="{height}" fill="white"/>',
    ]
    for number, result in enumerate(results):
        left = LEFT + number * WIDTH
        parts.append(_line([(left, 16), (left + 24, 16)], COLOURS[number]))
        parts.append(_text(left + 30, 20, result.name, "start"))
    for number, name in enumerate(figures[0]):
        row, column = divmod(number, COLUMNS)
        parts.append(f'<g transform="translate({column * WIDTH} {LEGEND_HEIGHT + row * HEIGHT})">')
        parts += [*_chart(name, [each[name] for each in figures], end), "</g>"]
    return "\n".join([*parts, "</svg>", ""])


def _chart(name: str, lines: list[list[float]], end: str) -> Iterator[str]:
    greatest = max(map(max, lines))
    tops = (digit * 10.0**power for power in range(-2, 12) for digit in (1, 2, 3, 5, 8))
    top = next(each for each in tops if each >= greatest)
    yield _text(RIGHT, TOP - 8, name)
    yield f'<path d="M{LEFT} {TOP}H{RIGHT}V{BOTTOM}H{LEFT}Z" fill="none" stroke="#ddd"/>'
    yield _text(LEFT - 4, TOP + 8, f"{top / 1e6:g} M" if top >= 1e5 else f"{top:g}")
    yield _text(LEFT - 4, BOTTOM, "0")
    yield _text(RIGHT, BOTTOM + 12, end)
    for values, colour in zip(lines, COLOURS, strict=False):
        step, scale = (RIGHT - LEFT) / len(values), (BOTTOM - TOP) / top
        corners = [(LEFT + step * at, BOTTOM - scale * each) for at, each in enumerate(values, 1)]
        yield _line(corners, colour)


def _line(corners: Sequence[tuple[float, float]], colour: str) -> str:
    points = " ".join(f"{x:.0f},{y:.1f}" for x, y in corners)
    return f'<polyline points="{points}" fill="none" stroke="{colour}" stroke-width="1.5"/>'


def _text(x: float, y: float, words: str, anchor: str = "end") -> str:
    return f'<text x="{x}" y="{y}" text-anchor="{anchor}">{escape(words)}</text>'
