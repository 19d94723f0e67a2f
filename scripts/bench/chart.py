"""Draws the part `curve` of table.py as SVG: p99 against the rate, on logarithmic axes."""
from math import ceil, floor, log10

from rows import CURVE, Results, digits, flaw_of, value_of

WIDTH, HEIGHT = 680, 340
LEFT, RIGHT, TOP, BOTTOM = 90, 630, 50, 285  # of the plot
COLORS = ("#0b62a4", "#b8480b")


def text(x: float, y: float, words: str, color: str = "#333", anchor: str = "middle") -> str:
    return f'<text x="{x:.0f}" y="{y:.0f}" fill="{color}" text-anchor="{anchor}">{words}</text>'


def points_of(results: Results, cluster: str) -> dict[int, float]:
    return {rate: p99 for rate, row in CURVE.items()
            if (p99 := value_of(results, row, cluster)) and not flaw_of(results, row, cluster)}


def svg(results: Results, titles: dict[str, str]) -> str | None:
    """None if there is nothing to draw."""
    curves = {title: points_of(results, cluster) for cluster, title in titles.items()}
    exponents = [log10(p99) for points in curves.values() for p99 in points.values()]
    if not exponents:
        return None
    low, high = ceil(min(exponents)) - 1, floor(max(exponents)) + 1

    def x(rate: int) -> float:
        return LEFT + (RIGHT - LEFT) * log10(rate / min(CURVE)) / log10(max(CURVE) / min(CURVE))

    def y(ms: float) -> float:
        return BOTTOM - (BOTTOM - TOP) * (log10(ms) - low) / (high - low)

    lines = [f'<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" height="{HEIGHT}" '
             'font-family="sans-serif" font-size="13">',
             '<rect width="100%" height="100%" fill="white"/>',
             text(15, 22, "p99 from producer to consumer, ms", anchor="start"),
             text((LEFT + RIGHT) / 2, HEIGHT - 12, "records/s"),
             *(text(x(rate), BOTTOM + 20, digits(rate)) for rate in CURVE)]
    for ms in (10.0 ** exponent for exponent in range(low, high + 1)):
        lines += [f'<path d="M{LEFT - 20} {y(ms):.0f}H{RIGHT + 20}" stroke="#ddd"/>',
                  text(LEFT - 28, y(ms) + 4, digits(ms), anchor="end")]
    for index, (title, points) in enumerate(curves.items()):
        color = COLORS[index]
        path = " ".join(f"{x(rate):.0f},{y(ms):.0f}" for rate, ms in points.items())
        lines += [text(RIGHT - 200 + 70 * index, 22, f"● {title}", color, "start"),
                  f'<polyline points="{path}" fill="none" stroke="{color}" stroke-width="2"/>']
        for rate, ms in points.items():
            lines += [f'<circle cx="{x(rate):.0f}" cy="{y(ms):.0f}" r="4" fill="{color}"/>',
                      text(x(rate), y(ms) - 10, digits(ms), color)]
    return "\n".join([*lines, "</svg>\n"])
