#!/usr/bin/env python3
"""manual.py: the manual pages, made from the table of commands, and from --help and --print-config
of tidemarkd. Used by `cmake --install`.

usage: manual.py TIDEMARK TIDEMARKD DIR    (the two programs; DIR/man1, man5, man8 are made)
"""
import os
import re
import subprocess
import sys
from typing import Iterable, Iterator, Optional

sys.dont_write_bytecode = True
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "python"))

from tidemark.cli import help  # noqa: E402
from tidemark.cli.table import Command, commands  # noqa: E402
from tidemark.messages import with_caller  # noqa: E402

ROW = re.compile(r" {2,4}(\S.*?) {2,}(\S.*)| {2}(--\S.*)")
PART = re.compile(r"--[a-z-]+[^:]*: |Allowed: ")  # begins a line of its own
OPTION = re.compile(r"(?: {2}){0,2}#?([a-z][a-z-]*): *(.*)")
OTHERS = {"tidemark": "tidemark-COMMAND(1) for each command, tidemarkd(8), tidemarkd.yaml(5)",
          "tidemarkd": "tidemark(1), tidemarkd.yaml(5)",
          "tidemarkd.yaml": "tidemarkd(8), tidemark-node(1)"}
PLACE = "The operator's manual starts at /usr/share/doc/tidemark/README.md."
# A form of the server's usage, its options on the next line, and its description.
FORM = re.compile(r"^(tidemarkd(?: \S+)*(?:\n +\[.*)?)(.*(?:\n .*)*)", re.M)
SERVER = """tidemarkd runs one node of a Tidemark mail store. It stays in the foreground and logs to
    stderr. Normally, tidemark-node(1) sets it up, and systemd starts it as tidemarkd.service."""
SERVER_SECTIONS = {
    "SIGNALS": {
        "SIGHUP": """Reread the certificates, the keys and the options that are applied on reload.
            An invalid configuration changes nothing.""",
        "SIGTERM, SIGINT": """Hand over the leaderships, finish the commands in progress and exit. A
            second signal ends the wait for proxy.drain-time."""},
    "EXIT STATUS": {
        "0": "The server stopped cleanly, or the command succeeded.",
        "1": """The arguments or the configuration are invalid, the start or the disk failed, or a
            check found a problem.""",
        "78": """The cluster has rejected a removed node or the clone of a running one. A restart
            does not help; the machine must join again."""},
    "FILES": {
        "/etc/tidemark/tidemarkd.yaml": "The service's configuration; see tidemarkd.yaml(5).",
        "/etc/tidemark/cluster.key": "The key that encrypts the traffic between nodes.",
        "/var/lib/tidemark/": "The data directory.",
        "/run/tidemarkd/": "The directory with the Unix socket of the admin API."}}


def said(program: str, *arguments: str) -> str:
    environment = {**os.environ, "LC_ALL": "C.UTF-8"}
    return subprocess.run([program, *arguments], env=environment, stdout=subprocess.PIPE, text=True,
                          stdin=subprocess.DEVNULL, check=True).stdout


def roff(text: str) -> str:
    text = text.replace("\\", "\\e").replace("-", "\\-").replace("'", "\\(aq").replace("`", "\\(ga")
    return "\\&" + text if text.startswith(".") else text


def sentence(line: str) -> list[str]:
    return ([".br"] if PART.match(line) else []) + [roff(line)]


def verbatim(lines: list[str]) -> Iterator[str]:
    yield ".nf"
    yield from map(roff, lines)
    yield ".fi"


def rows(lines: list[str]) -> Iterator[str]:
    """Names with what they mean, which may go on below; else as it stands."""
    if not ROW.fullmatch(lines[0]):
        yield from verbatim(lines)
        return
    for line in lines:
        row = ROW.fullmatch(line)
        if row:
            yield ".TP\n.B %s" % roff(row.group(1) or row.group(3))
            yield from [roff(row.group(2))] if row.group(2) else []
        else:
            yield from sentence(line.strip())


def runs(lines: list[str]) -> Iterator[list[str]]:
    """Neighbours that are all indented, or all not."""
    run: list[str] = []
    for line in lines:
        if run and line.startswith(" ") != run[0].startswith(" "):
            yield run
            run = []
        run.append(line)
    yield run


def body(text: str) -> Iterator[str]:
    for block in filter(None, re.split(r"\n\s*\n", text.strip("\n"))):
        yield ".PP"
        for run in runs(block.split("\n")):
            if run[0].startswith(" "):
                yield from rows(run)
            else:
                yield from map(roff, run)


def page(name: str, section: int, what: str, parts: list[tuple[str, list[str]]]) -> str:
    command = OTHERS.get(name, "tidemark(1), tidemarkd(8)")
    out = ['.TH "%s" %d "" "Tidemark"' % (name.upper(), section), ".ad l", ".nh", ".SH NAME",
           "%s \\- %s" % (roff(name), called(what))]
    for title, lines in parts:
        out += [".SH " + title] + lines
    return "\n".join(out + [".SH SEE ALSO", roff(command), ".PP", roff(PLACE), ""])


def usage(text: str) -> tuple[str, str]:
    """What stands before the usage, and after it; and the usage itself, without the word."""
    found = re.search(r"^usage: (.*?)(?:\n\s*\n|\Z)", text, re.S | re.M)
    if not found:
        return "", text
    return re.sub(r"^ {7}", "", found.group(1), flags=re.M), text[found.end():]


def called(text: str) -> str:
    return roff(with_caller(" ".join(text.split()), "tidemark"))


def synopsis_of(lines: Iterable[str]) -> list[str]:
    """Returns one paragraph for each form, with a hanging indent in case it wraps."""
    return [".in +4n", *(".ti -4n\n" + called(line) for line in lines), ".in"]


def described(blocks: Iterable[help.Block]) -> Iterator[str]:
    for text, term in blocks:
        yield (".PP" if term is None else ".IP \\(bu 2" if not term else ".IP" if term == " " else
               ".TP\n.B " + roff(term))
        yield called(text).replace(',"', ',\\:"')  # a line may break within JSON


def overview_page(installed: str) -> str:
    """`installed` is the program, whose directory has only the commands that are installed."""
    folder = os.path.dirname(os.path.realpath(installed))
    blocks = [block for block in help.overview_blocks()
              if not block.term or os.path.exists(os.path.join(folder, block.term))]
    return page("tidemark", 1, help.SUMMARY, [("SYNOPSIS", synopsis_of(help.FORMS)),
                                              ("DESCRIPTION", list(described(blocks)))])


def command_page(command: Command) -> str:
    forms = [line for verb in command.verbs for line in help.usage_lines(command, verb)]
    lines = list(described(help.prose(command.text)))
    for verb in command.verbs:
        if verb.name:
            lines.append(".SS " + called("%s: %s" % (verb.name, verb.summary)))
        lines += described(help.verb_blocks(command, verb))
    return page("tidemark-" + command.name, 1, command.summary,
                [("SYNOPSIS", synopsis_of(forms)), ("DESCRIPTION", lines)])


def definition_list(terms: dict[str, str]) -> list[str]:
    return list(described(help.Block(text, term) for term, text in terms.items() if text))


def server_page(text: str) -> str:
    synopsis, rest = usage(text)
    forms = {" ".join(form.split()): meaning for form, meaning in FORM.findall(synopsis)}
    return page("tidemarkd", 8, "the Tidemark IMAP server",
                [("SYNOPSIS", synopsis_of(forms)),
                 ("DESCRIPTION", [called(SERVER), *definition_list(forms)]),
                 ("OPTIONS", list(body(rest))),
                 *((title, definition_list(terms)) for title, terms in SERVER_SECTIONS.items())])


def options(lines: list[str]) -> Iterator[str]:
    """Comments, then the option that they are about, in a section or not."""
    section: Optional[str] = None
    comment: list[str] = []
    for line in lines:
        line = re.sub(r"^#(?=  |cluster:)", "", line)
        option = OPTION.fullmatch(line)
        if not line.strip():
            comment = []
        elif re.match(r" *# ", line):
            comment.append(line.strip()[2:])
        elif option and not option.group(2):
            section = "%s.%s" % (section, option[1]) if line.startswith("  ") else option[1]
            yield ".SS %s" % section
            yield from map(roff, comment)
            comment = []
        elif option:
            name = "%s.%s" % (section, option[1]) if line.startswith("  ") else option[1]
            example = line.lstrip().startswith("#") or "Required." in comment[-1]
            default = "Example" if example else "Default"
            yield ".TP\n.B %s" % roff(name)
            for text in comment:
                yield from sentence(text)
            yield from [".br", roff("%s: %s" % (default, option.group(2)))]


def config_page(text: str) -> str:
    first, _, rest = text.partition("\n\n")
    opening = [roff(x[2:]) for x in first.split("\n")]
    return page("tidemarkd.yaml", 5, "configuration file for tidemarkd",
                [("DESCRIPTION", opening), ("OPTIONS", list(options(rest.split("\n"))))])


def main() -> None:
    tidemark, tidemarkd, out = sys.argv[1:]
    pages = {"man1/tidemark.1": overview_page(tidemark),
             "man5/tidemarkd.yaml.5": config_page(said(tidemarkd, "--print-config")),
             "man8/tidemarkd.8": server_page(said(tidemarkd, "--help"))}
    for name, command in commands().items():
        pages["man1/tidemark-%s.1" % name] = command_page(command)
    for path, text in pages.items():
        os.makedirs(os.path.dirname(os.path.join(out, path)), exist_ok=True)
        with open(os.path.join(out, path), "w", encoding="utf-8") as f:
            f.write(text)


if __name__ == "__main__":
    main()
