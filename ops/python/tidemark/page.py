"""page.py: the status and the graphs of panels.py as one self-contained HTML file. The nodes keep
no history of their metrics, so they are sampled for a while. The console's plots.js draws the
graphs."""
from __future__ import annotations

import dataclasses
import html
import json
import os
import time
from typing import Any

from tidemark.figures import Figures, figures_of_all
from tidemark.messages import Trouble
from tidemark.panels import PANELS
from tidemark.programs import ROOT

Json = dict[str, Any]

EVERY_SECONDS = 2.0
CHART_JS = "/usr/share/javascript/chart.js/chart.min.js"
CONSOLE_PAGES = os.path.join(ROOT, "server", "console", "pages")
TEMPLATE = """<!DOCTYPE html>
<html lang="en"><head><meta charset="utf-8"><title>Tidemark, %(when)s</title>
<meta name="viewport" content="width=device-width, initial-scale=1">
<style>%(style)s
body { padding: 0.5rem 1.5rem 1.5rem; }
.plots { grid-template-columns: repeat(auto-fit, minmax(min(24rem, 100%%), 1fr)); }
pre.plot { margin-bottom: 1rem; overflow: auto; }
</style></head>
<body><h1>Tidemark, %(when)s</h1><pre class="plot">%(status)s</pre><div class="plots"></div>
<noscript>The graphs require JavaScript.</noscript>
<script type="application/json" id="data">%(data)s</script>
<script>%(library)s</script>
<script type="module">%(plots)s
const { panels, samples } = JSON.parse(document.getElementById('data').textContent);
for (const plot of panels.map(panel => new Plot(document.querySelector('.plots'), panel))) {
  samples.forEach(sample => plot.add(sample));
  plot.draw(samples[0].time, samples.at(-1).time);
}
</script></body></html>
"""


def read_sources() -> dict[str, str]:
    """Returns the files that the page embeds."""
    if not os.path.exists(CHART_JS):
        raise Trouble("--html needs %s; install the package libjs-chart.js" % CHART_JS)
    sources = {}
    for key, path in (("library", CHART_JS), ("plots", os.path.join(CONSOLE_PAGES, "plots.js")),
                      ("style", os.path.join(CONSOLE_PAGES, "plots.css"))):
        with open(path, encoding="utf-8") as f:
            sources[key] = f.read()
    return sources


def panel_metrics(figures: Figures) -> Json:
    """Returns one node's metrics in the format of GET /cluster/health: summed by the label that
    each panel draws, and for histograms by bucket."""
    labels = {p.metric + "_bucket" * (p.how == "percentile"): p.by for p in PANELS}
    metrics: Json = {}
    for figure, value in figures.items():
        if figure.name not in labels:
            continue
        sums, key = metrics.setdefault(figure.name, {}), figure.label(labels[figure.name])
        if figure.label("le"):
            sums, key = sums.setdefault(key, {}), figure.label("le")
        sums[key] = sums.get(key, 0) + value
    return metrics


def watched(admins: dict[int, str], seconds: float) -> list[Json]:
    """Samples the nodes for the given time."""
    end, samples = time.time() + seconds, []
    while True:
        now = round(time.time() * 1000)
        samples.append({"time": now, "nodes": [
            {"id": node, "sampled": now, "metrics": panel_metrics(figures) or None}
            for node, figures in figures_of_all(admins).items()]})
        left = end - time.time()
        if left <= 0:
            return samples
        time.sleep(min(left, EVERY_SECONDS))


def page(sources: dict[str, str], status: list[str], samples: list[Json]) -> str:
    """`status` has the lines of the report, without colors."""
    data = json.dumps({"panels": [dataclasses.asdict(p) for p in PANELS], "samples": samples},
                      separators=(",", ":"))
    return TEMPLATE % {
        **sources, "status": html.escape("\n".join(status)), "data": data.replace("<", "\\u003c"),
        "when": time.strftime("%Y-%m-%d %H:%M:%S", time.localtime(samples[-1]["time"] / 1000))}
