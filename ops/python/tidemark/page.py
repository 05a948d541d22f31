"""page.py: the status and the pictures of panels.py as one HTML file that needs nothing else. No
server keeps figures for it, so the nodes are watched for a while."""
from __future__ import annotations

import html
import itertools
import time

from tidemark.svg import Plot

from tidemark.figures import figures_of_all
from tidemark.panels import OUTCOME_COLORS, PANELS, Panel, Sample, points

EVERY_SECONDS = 2.0
COLOURS = ("#1565c0", "#6a1b9a", "#00acc1", "#5d4037", "#c0a000", "#78909c", "#000000", "#b39ddb",
           "#90caf9")
UNITS = {"ops": "per second", "s": "seconds", "bytes": "bytes", "percentunit": "cores", "short": ""}
STYLE = """body{font:15px system-ui,'DejaVu Sans',sans-serif;margin:24px;color:#1c2733}
pre{background:#f4f6f8;padding:14px;overflow:auto}
figure{display:inline-block;margin:0 12px 18px 0}
svg text{font:12px system-ui,'DejaVu Sans',sans-serif;fill:#44525f}.grid{stroke:#e3e8ee}
svg .title{font-weight:600;font-size:14px;fill:#1c2733}
figcaption span{margin-right:12px;font-size:13px}"""


def watched(admins: dict[int, str], seconds: float) -> list[Sample]:
    end, samples = time.time() + seconds, []
    while True:
        samples.append((time.time(), figures_of_all(admins)))
        left = end - time.time()
        if left <= 0:
            return samples
        time.sleep(min(left, EVERY_SECONDS))


def picture(panel: Panel, samples: list[Sample]) -> str:
    """Nothing, if no node has such figures."""
    plot = Plot(panel.title, "seconds", UNITS[panel.unit], log_x=False, log_y=False)
    begun = samples[0][0]
    colours = itertools.cycle(COLOURS)
    for line, values in sorted(points(panel, samples).items()):
        plot.add(line, OUTCOME_COLORS.get(line) or next(colours),
                 [(at - begun, max(v, 0)) for at, v in values])
    return str(plot.draw())


def page(status: list[str], samples: list[Sample]) -> str:
    """`status`: the screen, without colours."""
    when = time.strftime("%Y-%m-%d %H:%M:%S", time.localtime(samples[-1][0]))
    return ("<!DOCTYPE html><html lang='en'><head><meta charset='utf-8'><title>Tidemark, %s</title>"
            "<style>%s</style></head><body><h1>Tidemark, %s</h1><pre>%s</pre>%s</body></html>\n" % (
                when, STYLE, when, html.escape("\n".join(status)),
                "\n".join(picture(panel, samples) for panel in PANELS)))
