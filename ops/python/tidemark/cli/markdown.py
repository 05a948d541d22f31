"""markdown.py: renders the whole table as the reference page."""
from __future__ import annotations

import re
from typing import Iterable

from tidemark.cli import help
from tidemark.cli.table import commands
from tidemark.messages import with_caller

# Code, JSON and options are set as code; other characters with a meaning in Markdown are escaped.
SPECIAL = re.compile(r'(`[^`]*`)|(\{"(?:\S|(?<=,) )*\}|(?<![\w-])--[a-z][a-z-]*)|([\\*_<$\[])')


def inline(text: str) -> str:
    return SPECIAL.sub(lambda m: m[1] or ("`%s`" % m[2] if m[2] else "\\" + m[3]),
                       with_caller(text, "tidemark"))


def section(heading: str, summary: str, usage: list[str], blocks: Iterable[help.Block]) -> str:
    lines = [heading, "", inline(summary[0].upper() + summary[1:]) + "."]
    if usage:
        lines += ["", "```", *(with_caller(line, "tidemark") for line in usage), "```"]
    previous = None
    for text, term in blocks:
        lines += [""] * (term is None or previous is None or bool(term) != bool(previous))
        lines.append({None: "", "": "- ", " ": "  - "}.get(term, "- `%s`: " % term) + inline(text))
        previous = term
    return "\n".join(lines) + "\n"


def page() -> str:
    """Returns the page. Its anchors have the form #tidemark-account and #tidemark-account-quota."""
    table = commands()
    parts = [section("# Commands", help.SUMMARY, help.FORMS, help.prose(help.INTRODUCTION)),
             "".join("- [%s](#tidemark-%s): %s\n" % (name, name, inline(command.summary))
                     for name, command in table.items())]
    for name, command in table.items():
        if command.has_verbs:
            parts.append(section("## tidemark " + name, command.summary, [],
                                 help.prose(command.text)))
        for verb in command.verbs:
            heading = "### tidemark %s %s" % (name, verb.name) if verb.name else ""
            parts.append(section(heading or "## tidemark " + name, verb.summary or command.summary,
                                 help.usage_lines(command, verb), help.verb_blocks(command, verb)))
    return "\n".join(parts)
