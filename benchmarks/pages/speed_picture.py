"""The picture that opens docs/performance.md: bars of latency and rate, as SVG.

It has a background of its own, since an image cannot know the colour of the page around it.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator

from pages.performance_page import REQUESTS, Figures, milliseconds, whole

WIDTH, PANEL_HEIGHT, BAR_WIDTH = 840, 180, 230
NAMES_END, LATENCY_LEFT, RATE_LEFT = 180, 192, 516
ROW_TOPS = (56, 80, 116, 140)  # each Stator with its peer
OWN, PEER, TEXT = "#0969da", "#8c959f", "#1f2328"


def picture(servers: Figures, clients: int) -> str:
    size = f'width="{WIDTH}" height="{2 * PANEL_HEIGHT}"'
    lines = [
        f'<svg xmlns="http://www.w3.org/2000/svg" {size} viewBox="0 0 {WIDTH} {2 * PANEL_HEIGHT}"',
        f' font-family="sans-serif" font-size="13" fill="{TEXT}" role="img">',
        "<title>Latency and rate of Stator, Dynoxide and etcd</title>",
        f'<rect {size} rx="8" fill="#f6f8fa"/>',
    ]
    for number, (request, shown) in enumerate(REQUESTS.items()):
        lines.append(f'<g transform="translate(0 {number * PANEL_HEIGHT})">')
        for name, top in zip(servers, ROW_TOPS, strict=True):
            lines.append(f'<text x="{NAMES_END}" y="{top + 14}" text-anchor="end">{name}</text>')
        times = {name: each[request]["one"]["p50"] for name, each in servers.items()}
        rates = {name: each[request]["many"]["rate"] for name, each in servers.items()}
        title = f"Milliseconds for a {shown}", "one client, median; less is better"
        lines += bars(LATENCY_LEFT, title, times, milliseconds)
        title = f"{shown.capitalize()}s a second", f"{clients} clients; more is better"
        lines += [*bars(RATE_LEFT, title, rates, whole), "</g>"]
    return "\n".join([*lines, "</svg>\n"])


def bars(
    left: int, title: tuple[str, str], values: dict[str, float], form: Callable[[float], str]
) -> Iterator[str]:
    yield f'<text x="{left}" y="27" font-size="14" font-weight="bold">{title[0]}</text>'
    yield f'<text x="{left}" y="45">{title[1]}</text>'
    for (name, value), top in zip(values.items(), ROW_TOPS, strict=True):
        width = round(BAR_WIDTH * value / max(values.values()))
        colour = OWN if name.startswith("Stator") else PEER
        yield f'<rect x="{left}" y="{top}" width="{width}" height="19" fill="{colour}"/>'
        yield f'<text x="{left + width + 6}" y="{top + 14}">{form(value)}</text>'
