"""metrics.md, from the registrations in the C sources.

No single server has all metrics: some need a cluster, an object store or a failure. The sources
therefore supply the list, and a running server only confirms the metrics that it has.

A registration is the metric's name followed by its help text. The help text names each label in
backticks, as in "Deliveries by `outcome`", and puts no other single word in backticks.
"""
import dataclasses
import glob
import re
from collections.abc import Iterator

from docgen import markup

FOLDERS = ("replication", "server", "storage")
STRING = r'"(?:\\.|[^"\\\n])*"'
REGISTRATION = re.compile(
    r'"((?:tidemark|process)_[a-z0-9_%%]+)"'
    r'(?:,\s*(?:(?:%s|[\w.>\[\]-]+),\s*)?|;\s*static const char help\[\] =\s*)'  # perhaps labels
    r'(?="[A-Z0-9a-z][^"]* )((?:%s\s*)+)' % (STRING, STRING))
KIND = re.compile(r"\bMETRIC_(COUNTER|GAUGE|HISTOGRAM)\b|\bmetrics_(counter|gauge|histogram)\(")
REGISTERS = re.compile(r"\bmetrics_(counter|gauge|histogram|callback)\(")
# The HTTP server names this metric after each service that it runs.
HTTP_SERVICES = ("jmap",)


@dataclasses.dataclass(frozen=True)
class Metric:
    name: str
    kind: str
    help: str

    @property
    def labels(self) -> list[str]:
        return sorted(set(re.findall(r"`([a-z]+)`", self.help)))


def kind_at(source: str, position: int) -> str:
    """Returns the type in the call or row of a name, or else in the next call that registers."""
    start = max(source.rfind(mark, 0, position) for mark in ";{")
    found = KIND.search(source, start)
    assert found is not None
    return (found[1] or found[2]).lower()


def registered_in(path: str) -> Iterator[Metric]:
    with open(path, encoding="utf-8") as f:
        source = f.read()
    if not REGISTERS.search(source):
        return
    unread = set(re.findall(r'"((?:tidemark|process)_[a-z0-9_]+)"', source))
    for found in REGISTRATION.finditer(source):
        unread.discard(found[1])
        text = "".join(piece[1:-1] for piece in re.findall(STRING, found[2]))
        yield Metric(found[1], kind_at(source, found.start()), re.sub(r"\\(.)", r"\1", text))
    for pattern, text in re.findall(r'"(tidemark_%s_\w+)".*?NULL, "(.*?)"', source, re.S):
        yield from (Metric(pattern % service, "gauge", text) for service in HTTP_SERVICES)
    assert not unread, "%s: no help text follows %s" % (path, ", ".join(sorted(unread)))


def registered() -> dict[str, Metric]:
    paths = [p for folder in FOLDERS for p in glob.glob(folder + "/**/*.c", recursive=True)]
    return {metric.name: metric for path in sorted(paths) for metric in registered_in(path)}


def contradictions(metrics: dict[str, Metric], exposition: str) -> Iterator[str]:
    """Compares the metrics with a server's response to GET /metrics."""
    for name, text, kind, series in re.findall(
            r"^# HELP (\S+) (.*)\n# TYPE \S+ (\w+)\n((?:[^#].*\n)*)", exposition, re.M):
        labels = sorted(set(re.findall(r'[{,]([a-z]+)="', series)) - {"le"})
        served = Metric(name, kind, text)
        if metrics.get(name) != served:
            yield "the server has %s, but the sources have %s" % (served, metrics.get(name))
        elif labels != served.labels:
            yield "the help text of %s must name its labels in backticks: %s" % (name, labels)


def render(metrics: dict[str, Metric]) -> str:
    blocks = [markup.paragraph("""
        Each node serves its metrics at `/metrics`, in the Prometheus text format. It has only
        those of the features that it runs, such as a cluster, JMAP or an object store. Histograms
        have buckets from 10 µs to 50 s. See [Monitoring](../monitoring.md) for the setup, and
        [Alerts](alerts.md) for the rules that use them.""")]
    ordered = sorted(metrics.values(), key=lambda m: (m.name.startswith("process_"), m.name))
    for metric in ordered:
        labels = ", ".join("`%s`" % label for label in metric.labels)
        facts = metric.kind.capitalize() + (", labeled with " + labels if labels else "")
        blocks += ["## " + metric.name,
                   markup.paragraph("*%s.* %s" % (facts, markup.escape(metric.help)))]
    return markup.page("Metrics", "the help texts in the C sources", blocks)
