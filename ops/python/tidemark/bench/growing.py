"""growing.py: what was measured with more and more of something (axes.py): a table, and plots."""
import html
import typing

from .axes import AXES
from tidemark.svg import Plot

COLOURS = ("#1565c0", "#00a3a3", "#f08a24", "#7b5ea7")
Line = dict[str, typing.Any]  # one run, as the load generator tells it


def each(line: Line, field: str = "server_cpu_us") -> typing.Optional[float]:
    """Microseconds for what does not grow: an operation, or one of the things that it is about."""
    value = line.get(field)
    if value is None:
        return None
    return float(value) / (int(line["size"]) if line.get("job") else 1)


def unit(line: Line) -> str:
    return "µs per %s" % (line.get("job") or "operation")


def axes(lines: list[Line]) -> typing.Iterator[tuple[str, list[tuple[str, list[Line]]]]]:
    """Each axis with its modes, and the runs of each, from the smallest to the largest."""
    good = [x for x in lines if x["run"] == "growth" and "failed" not in x]
    for what in AXES:
        mine = sorted((x for x in good if x["what"] == what), key=lambda x: int(x["size"]))
        modes = list(dict.fromkeys(x["mode"] for x in mine))
        if mine:
            yield what, [(mode, [x for x in mine if x["mode"] == mode]) for mode in modes]


def table(lines: list[Line]) -> str:
    """The processor time of each, which a busy machine changes least."""
    rows = []
    for what, modes in axes(lines):
        for mode, runs in modes:
            times = ["{:,}: {:.3g}".format(x["size"], each(x) or 0) for x in runs if each(x)]
            if len(times) < 2 or what == "connections":
                continue
            rows.append("<tr><td>%s</td><td>%s</td><td>%s</td></tr>" % (
                html.escape("%s: %s" % (AXES[what].name, mode)), unit(runs[0]),
                ", ".join(times)))
    return ("<table class='left'><tr><th></th><th>server CPU time</th><th></th></tr>"
            "%s</table>" % "".join(rows)) if rows else ""


def plots(lines: list[Line]) -> list[str]:
    found: list[str] = []
    for what, modes in axes(lines):
        if what == "connections":
            found += connection_plots(modes[0][1], AXES[what].name)
            continue
        found += [draw(what, modes, "Server CPU time", unit(modes[0][1][0]), each),
                  draw(what, modes, "Client latency", unit(modes[0][1][0]),
                       lambda x: each(x, "p50_us")),
                  draw(what, modes, "Server memory", "MB",
                       lambda x: x["server_pss_kb"] / 1000 if "server_pss_kb" in x else None)]
    return found


def draw(what: str, modes: list[tuple[str, list[Line]]], title: str, y_name: str,
         value: typing.Callable[[Line], typing.Optional[float]]) -> str:
    ticks = sorted({x["size"] for _, runs in modes for x in runs})
    plot = Plot(title, AXES[what].name, y_name, log_x=what != "nodes", ticks_x=ticks)
    for colour, (mode, runs) in zip(COLOURS, modes):
        plot.add(mode, colour, [(x["size"], value(x)) for x in runs])
    return str(plot.draw())


def connection_plots(lines: list[Line], name: str) -> list[str]:
    found = []
    for title, y_name, value in (
            ("Server memory", "MB", lambda x: x.get("server_pss_kb", 0) / 1000),
            ("Connections opened, logged in, selected", "per second",
             lambda x: x["opening"]["per_second"])):
        plot = Plot(title, name, y_name, ticks_x=sorted({x["size"] for x in lines}))
        plot.add(title, COLOURS[0], [(x["size"], value(x)) for x in lines])
        found.append(str(plot.draw()))
    return found
