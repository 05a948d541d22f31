"""help.py: arranges the table's texts as blocks, and renders them for --help."""
from __future__ import annotations

import os
import re
import textwrap
from typing import Iterator, NamedTuple, Optional

from tidemark.cli.table import Command, Verb, commands
from tidemark.messages import as_called

OPS = os.path.join(os.path.dirname(__file__), "..", "..", "..")
WIDTH = 100
TERM_WIDTH = 22
SUMMARY = "set up and administer the Tidemark mail server"
FORMS = ["tidemark COMMAND [ARGUMENT]...", "tidemark help [COMMAND [VERB]]", "tidemark --version"]
INTRODUCTION = """To see the description and options of a command, run `tidemark help COMMAND` or
    `tidemark COMMAND --help`. In a source checkout, you can also run each command as ops/COMMAND.

    An option's value follows it as the next argument, or after "=". All arguments after -- are
    treated as names, even if they begin with a hyphen."""


class Block(NamedTuple):
    """A paragraph, or an item of a list."""
    text: str
    term: Optional[str] = None  # None in a paragraph, and empty in an item with a bullet


def prose(text: str) -> Iterator[Block]:
    for part in filter(str.strip, re.split(r"\n\s*\n|\n *(?=- )", text)):
        line = " ".join(part.split())
        yield Block(line[2:], "") if line.startswith("- ") else Block(line)


def usage_lines(command: Command, verb: Optional[Verb]) -> list[str]:
    if verb is None:
        return ["ops/%s VERB [ARGUMENT]..." % command.name, "ops/%s VERB --help" % command.name]
    options = [option for option in command.options_of(verb).values() if option.help]
    parts = ["%s %s" % (option.name, option.value) for option in options if option.required]
    for word in verb.words:
        parts.append(("%s%s" if word.missing else "[%s]%s") % (word.name, "..." * word.repeat))
    parts += ["[option]..."] * any(not option.required for option in options)
    return [" ".join(filter(None, ["ops/" + command.name, verb.name, form]))
            for form in verb.forms or [" ".join(parts)]]


def verb_blocks(command: Command, verb: Verb) -> Iterator[Block]:
    yield from prose(verb.text)
    for option in command.options_of(verb).values():
        for at, block in enumerate(prose(option.help)):
            term = " " if at else "%s %s%s" % (option.name, option.value, "..." * option.several)
            yield Block(block.text, term.rstrip() or " ")
    yield from prose(verb.json)
    if verb.aliases:
        yield Block("You can also write this verb as %s." % " or ".join(verb.aliases))


def script_summaries() -> dict[str, str]:
    """Returns the summary of every script in ops/. One that is not in the table, because it must
    work without Python, has it in its second line."""
    known, found = commands(), {}
    for name in sorted(os.listdir(OPS)):
        path = os.path.join(OPS, name)
        if name in known:
            found[name] = known[name].summary
        elif (re.fullmatch("[a-z][a-z-]*", name) and name != "tidemark" and os.path.isfile(path)
              and os.access(path, os.X_OK)):
            with open(path, encoding="utf-8", errors="replace") as script:
                head = re.search(r"ops/%s: (.*?)(\. |\.?$)" % name, script.read(500), re.M)
            found[name] = head[1] if head else ""
    return found


def render(title: str, usage: list[str], blocks: list[Block]) -> str:
    lines = [*textwrap.wrap(as_called(title) + ".", WIDTH), "",
             as_called("usage: " + "\n       ".join(usage))]
    width = min(TERM_WIDTH, max((len(block.term or "") for block in blocks), default=0))
    previous = None
    for text, term in blocks:
        if term is None or (term and not previous):
            lines.append("")
        first = "" if term is None else "  %-*s  " % (width, term) if term else "  - "
        indent = " " * (width + 4 if term else len(first))
        if len(first) > len(indent):
            lines.append(first.rstrip())
            first = indent
        lines += textwrap.wrap(as_called(text), WIDTH, initial_indent=first,
                               subsequent_indent=indent, break_long_words=False,
                               break_on_hyphens=False) or [first.rstrip()]
        previous = term
    return "\n".join(lines)


def overview_blocks() -> list[Block]:
    return [*prose(INTRODUCTION), Block("The commands are:"),
            *(Block(summary, name) for name, summary in script_summaries().items())]


def overview() -> str:
    return render("tidemark: " + SUMMARY, FORMS, overview_blocks())


def help_text(command: Command, verb: Optional[Verb]) -> str:
    """Describes the verb, or lists the command's verbs if it is None."""
    if verb is None:
        blocks = [*(Block(one.summary, one.name) for one in command.verbs), *prose(command.text)]
    else:
        blocks = list(verb_blocks(command, verb))
    title = ("ops/%s %s: %s" % (command.name, verb.name, verb.summary) if verb and verb.name else
             "ops/%s: %s" % (command.name, command.summary))
    return render(title, usage_lines(command, verb), blocks)
