"""result_text.py: one result of a benchmark as a line for a terminal."""
from __future__ import annotations

from tidemark.admin import Json
from tidemark.terminal import Terminal, clean

LABELS = ("row", "server", "size", "what", "mode")
FAULTS = ("lost", "doubled", "reordered", "wrong", "answered_no", "broken_connections")
EXTRAS = ("server_cpu_us", "connection_pss_kb", "resumed", "first_us", "longest_stall_ms")
UNITS = {"us": " µs", "ms": " ms", "kb": " KB"}


def figure(key: str, value: object) -> str:
    """Turns the key "p50_us" and the value 120 into "p50 120 µs"."""
    name, _, unit = key.rpartition("_")
    shown = format(round(value, 2), ",") if isinstance(value, (int, float)) else str(value)
    return "%s %s%s" % ((name if unit in UNITS else key).replace("_", " "), shown,
                        UNITS.get(unit, ""))


def result_lines(_: Terminal, result: Json) -> list[str]:
    """A run of the load generator has too many figures for a line, so only some are shown."""
    title = " ".join(str(result[key]) for key in LABELS if key in result) or result["run"]
    if "failed" in result:
        return [clean("%s: FAILED: %s" % (title, result["failed"]), keep="\n")]
    if "opening" in result:
        keys = ["clients", "per_second", "p50_us", "p99_us", "max_us",
                *(key for key in (*EXTRAS, *FAULTS) if result.get(key))]
    else:
        keys = [key for key, value in result.items()
                if key not in ("run", "ok", *LABELS) and not isinstance(value, (dict, list))]
    verdict = {True: "; verified", False: "; WRONG RESULTS", None: ""}[result.get("ok")]
    return ["%s: %s%s" % (title, ", ".join(figure(key, result[key]) for key in keys), verdict)]
