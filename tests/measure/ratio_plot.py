"""Draws ratios as horizontal bars on a logarithmic axis, as a standalone SVG file."""
import html

from tidemark.bench.report import COLOURS
from tidemark.bench.table import short
from tidemark.svg import Axis

Ratio = tuple[float, float, float]  # the value, the lowest and the highest of the rounds
Row = tuple[str, list[Ratio | None]]  # a label, and one ratio for each series

WIDTH, LEFT, RIGHT, TOP, BOTTOM = 820, 230, 50, 62, 48
BAR, GAP = 11, 9
SERIES_COLORS = (COLOURS["tidemark"], COLOURS["dovecot"])


def text(x: float, y: float, content: str, anchor: str = "start", style: str = "") -> str:
    return "<text x='%.1f' y='%.1f' text-anchor='%s' %s>%s</text>" % (
        x, y, anchor, style, html.escape(content))


def line(x1: float, y1: float, x2: float, y2: float, color: str) -> str:
    return "<path d='M%.1f %.1fL%.1f %.1f' stroke='%s'/>" % (x1, y1, x2, y2, color)


def box(x: float, y: float, width: float, color: str) -> str:
    return "<rect x='%.1f' y='%.1f' width='%.1f' height='%d' fill='%s'/>" % (
        x, y, width, BAR - 1, color)


def draw(title: str, series: list[str], rows: list[Row]) -> str:
    axis = Axis([v for _, ratios in rows for ratio in ratios if ratio for v in ratio], log=True)
    step = BAR * len(series) + GAP
    bottom = TOP + step * len(rows)

    def x_of(value: float) -> float:
        return LEFT + axis.part(value) * (WIDTH - LEFT - RIGHT)

    out = [text(12, 22, title, style="font-size='15' font-weight='bold'")]
    for i, name in enumerate(series):
        out += [box(LEFT + 150 * i, 36, 22, SERIES_COLORS[i]), text(LEFT + 150 * i + 28, 45, name)]
    for mark in axis.marks():
        out += [line(x_of(mark), TOP - 4, x_of(mark), bottom, "#444" if mark == 1 else "#dde3ea"),
                text(x_of(mark), bottom + 16, "%gx" % mark, "middle")]
    for n, (name, ratios) in enumerate(rows):
        out.append(text(LEFT - 10, TOP + step * n + BAR + 4, name, "end"))
        for i, ratio in enumerate(ratios):
            if ratio is not None:
                y, (x, low, high) = TOP + step * n + BAR * i, map(x_of, ratio)
                out += [box(min(x, x_of(1)), y, abs(x - x_of(1)), SERIES_COLORS[i]),
                        line(low, y + BAR / 2, high, y + BAR / 2, "#111"),
                        text(max(high, x_of(1)) + 5, y + BAR - 2, short(ratio[0]) + "x",
                             style="font-size='10'")]
    out.append(text(WIDTH / 2, bottom + 38, "Above 1x, Tidemark is faster. The axis is logarithmic."
                    " Thin lines show the range of the rounds.", "middle"))
    return ("<svg xmlns='http://www.w3.org/2000/svg' width='%d' height='%d' font-size='12' "
            "font-family='DejaVu Sans, sans-serif' fill='#1c2733'>\n"
            "<rect width='100%%' height='100%%' fill='#fff'/>\n%s\n</svg>\n"
            % (WIDTH, bottom + BOTTOM, "\n".join(out)))
