"""Draws latency over load as SVG: a panel for each kind of server, with warm and cold in each."""

from __future__ import annotations

import math
from collections.abc import Iterator, Mapping, Sequence

from large_data.disk_run import Point

WIDTH, HEIGHT = 420, 330  # of a panel
LEFT, RIGHT, TOP, BOTTOM = 62, 398, 34, 256  # of the plot within it
COLOURS = {False: "#c2410c", True: "#1d4ed8"}  # by whether it is cold
DASHES = {"p50": "none", "p99": "5 4"}
RATE_STEPS_MAX = 5


def picture(panels: Mapping[str, Sequence[Point]]) -> str:
    """All panels have the same axis of latency, which is logarithmic."""
    times = [ms for points in panels.values() for it in points for ms in (it.p50_ms, it.p99_ms)]
    powers = range(math.floor(math.log10(min(times))), math.floor(math.log10(max(times))) + 2)
    width = WIDTH * len(panels)
    size = f'width="{width}" height="{HEIGHT}" viewBox="0 0 {width} {HEIGHT}"'
    parts = [
        f'<svg xmlns="http://www.w3.org/2000/svg" {size} font-family="sans-serif" font-size="12">',
        "<title>Latency of strong GetItems over load, warm and cold</title>",
        f'<rect width="{width}" height="{HEIGHT}" fill="white"/>',
    ]
    for place, (title, points) in enumerate(panels.items()):
        panel = _panel(title, points, powers)
        parts += [f'<g transform="translate({place * WIDTH})">', *panel, "</g>"]
    return "\n".join([*parts, *_legend(), "</svg>", ""])


def _panel(title: str, points: Sequence[Point], powers: range) -> Iterator[str]:
    greatest = max(point.rate for point in points)
    sizes = (digit * 10**power for power in range(9) for digit in (1, 2, 5))
    step = next(size for size in sizes if size * RATE_STEPS_MAX >= greatest)
    last: int = step * math.ceil(greatest / step)

    def x(rate: float) -> float:
        return round(LEFT + (RIGHT - LEFT) * rate / last, 1)

    def y(ms: float) -> float:
        return round(BOTTOM - (BOTTOM - TOP) * (math.log10(ms) - powers[0]) / (len(powers) - 1), 1)

    yield _text((LEFT + RIGHT) / 2, TOP - 14, title)
    yield _text((LEFT + RIGHT) / 2, BOTTOM + 36, "strong GetItems a second")
    for ms in (10.0**power for power in powers):
        yield f'<path d="M{LEFT} {y(ms)}H{RIGHT}" stroke="#ddd"/>'
        yield _text(LEFT - 6, y(ms) + 4, f"{ms:g} ms", "end")
    for rate in range(0, last + 1, step):
        yield f'<path d="M{x(rate)} {TOP}V{BOTTOM}" stroke="#ddd"/>'
        yield _text(x(rate), BOTTOM + 17, f"{rate:,}")
    for is_cold in COLOURS:
        own = [point for point in points if point.is_cold == is_cold]
        yield _curve([(x(point.rate), y(point.p50_ms)) for point in own], is_cold, "p50")
        yield _curve([(x(point.rate), y(point.p99_ms)) for point in own], is_cold, "p99")


def _legend() -> Iterator[str]:
    curves = [(is_cold, percentile) for is_cold in COLOURS for percentile in DASHES]
    for place, (is_cold, percentile) in enumerate(curves):
        left, height = 20 + 98 * place, HEIGHT - 16
        yield _curve([(left, height), (left + 24, height)], is_cold, percentile)
        yield _text(left + 29, height + 4, f"{'cold' if is_cold else 'warm'} {percentile}", "start")


def _curve(corners: Sequence[tuple[float, float]], is_cold: bool, percentile: str) -> str:
    listed = " ".join(f"{x},{y}" for x, y in corners)
    look = f'stroke="{COLOURS[is_cold]}" stroke-width="2" stroke-dasharray="{DASHES[percentile]}"'
    return f'<polyline points="{listed}" fill="none" {look}/>'


def _text(x: float, y: float, words: str, anchor: str = "middle") -> str:
    return f'<text x="{x}" y="{y}" text-anchor="{anchor}">{words}</text>'
