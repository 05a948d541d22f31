"""figures.py: the metrics of a node, as its admin port tells them."""
from __future__ import annotations

import re
from dataclasses import dataclass

from tidemark.admin import Admin
from tidemark.messages import Trouble
from tidemark.node_reports import ask_all

ASK_SECONDS = 5
LINE = re.compile(r"^([a-zA-Z_:][\w:]*)(?:\{(.*)\})? (\S+)$")
LABEL = re.compile(r'(\w+)="((?:[^"\\]|\\.)*)"')

Labels = tuple[tuple[str, str], ...]


@dataclass(frozen=True)
class Figure:
    name: str
    labels: Labels

    def label(self, key: str) -> str:
        return dict(self.labels).get(key, "")


Figures = dict[Figure, float]


def parse(text: str) -> Figures:
    found: Figures = {}
    for line in text.splitlines():
        match = LINE.match(line)
        if match:
            labels = tuple(LABEL.findall(match.group(2) or ""))
            found[Figure(match.group(1), labels)] = float(match.group(3))
    return found


def figures_of(admin: str) -> Figures:
    """Nothing, if the port does not answer."""
    try:
        return parse(Admin(admin, seconds=ASK_SECONDS).text("GET", "/metrics"))
    except (Trouble, ValueError):
        return {}


def figures_of_all(admins: dict[int, str]) -> dict[int, Figures]:
    """Of each node, all asked at once."""
    return ask_all(figures_of, admins)


def value(figures: Figures, name: str, default: float = 0, **labels: str) -> float:
    """The sum over all other labels."""
    found = [v for f, v in figures.items()
             if f.name == name and all(f.label(k) == wanted for k, wanted in labels.items())]
    return sum(found) if found else default
