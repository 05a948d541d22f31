"""alias_list.py: reads a list of aliases: a Postfix virtual table, /etc/aliases, or a table from a
spreadsheet or a database."""
from __future__ import annotations

import re
from dataclasses import dataclass

from tidemark.account_names import name_key
from tidemark.lists import (NO_DATA, SEPARATORS, TITLE_ROWS_MAX, Row, data_rows, heading_word,
                            read_lines)
from tidemark.messages import say

# The headings of the two columns, as lists.heading_word() gives them. Earlier words are preferred.
NAMES = ("alias aliases aliasaddress aliasname source from address email emailaddress mail name "
         "adresse quelle von").split()
TARGETS = ("targets target goto destination destinations forwardto forward forwarding to recipient "
           "recipients members member account mailbox user username ziel ziele empfänger "
           "an").split()
SWITCHED_OFF = ("0", "f", "false", "n", "no", "nein")  # in a column "active" or "enabled"
TABLE_ROW = re.compile(r'\s*("[^"]*"|[^\s,;|:]*)\s*[,;|]')
ENTRY = re.compile(r'\s*"?([^\s:",;]+)"?(?:\s*(?::|=>?|->)\s*|\s+|$)(.*)')


@dataclass
class Alias:
    number: int  # of its first line
    name: str
    targets: list[str]


@dataclass
class AliasList:
    aliases: list[Alias]
    faults: list[str]


def targets_in(text: str) -> list[str]:
    text = re.sub(r'(?:"[^"]*"|[^<>,;@]*)<([^<>]*)>', r" \1", text)  # Joe <joe@example.org>
    return [word.lstrip("\\") for word in re.findall(r'[^\s,;"]+', text)]


def words_of(heading: list[str]) -> list[str]:
    return [heading_word(cell).rstrip("0123456789") for cell in heading]  # "Target 2"


def heading_columns(cells: list[str]) -> tuple[int, int] | None:
    """Returns the columns of the name and of the targets, if the cells are a heading."""
    if any("@" in cell for cell in cells):
        return None
    words = words_of(cells)
    name = next((words.index(word) for word in NAMES if word in words), None)
    targets = next((words.index(word) for word in TARGETS + NAMES
                    if word in words and words.index(word) != name), None)
    return None if name is None or targets is None else (name, targets)


def table_entries(rows: list[Row]) -> list[Alias]:
    found = next(((at, pair) for at, row in enumerate(rows[:TITLE_ROWS_MAX])
                  if (pair := heading_columns(row.cells))), None)
    if found is None:
        return [Alias(row.number, row.cell(0).strip(), targets_in(",".join(row.cells[1:])))
                for row in rows]
    heading, (name, targets) = rows[found[0]], found[1]
    say("skipped the heading in line %d" % heading.number)
    words = words_of(heading.cells)
    active = next((words.index(word) for word in ("active", "enabled") if word in words), None)
    domain = words.index("domain") if "domain" in words else None
    columns = [at for at, word in enumerate(words) if word == words[targets] and at != name]
    entries = []
    for row in rows[found[0] + 1:]:
        address = row.cell(name).strip()
        if row.cell(domain) and "@" not in address:
            address += "@" + row.cell(domain).strip()
        if row.cell(active).strip().lower() in SWITCHED_OFF:
            say("line %d, %s: skipped, because it is not active" % (row.number, address))
        elif row.cells != heading.cells:
            # Targets without quotes overflow the last column.
            overflow = row.cells[len(words):] if len(words) - 1 in columns else []
            entries.append(Alias(row.number, address,
                                 targets_in(",".join([*map(row.cell, columns), *overflow]))))
    return entries


def postfix_entries(lines: list[tuple[int, str]]) -> list[Alias]:
    """As in virtual(5), a line that is indented further than the first continues an entry."""
    entries: list[Alias] = []
    margin = len(lines[0][1]) - len(lines[0][1].lstrip())
    for number, line in lines:
        line = re.sub(r"\s#.*", "", line)
        if len(line) - len(line.lstrip()) > margin:
            entries[-1].targets += targets_in(line)
        elif (entry := ENTRY.fullmatch(line)) is not None:
            entries.append(Alias(number, entry[1], targets_in(entry[2])))
        else:
            entries.append(Alias(number, line.strip(), []))
    return entries


def is_table(lines: list[str]) -> bool:
    first = next((line for line in lines if "@" in line), lines[0])
    return TABLE_ROW.match(first) is not None or any(
        heading_columns(line.split("\t")) for line in lines[:TITLE_ROWS_MAX])


def read_aliases(path: str) -> AliasList:
    """A table may have one row for each target. Postfix uses only the first entry for a name, so
    merging those could send mail to a recipient who never got it."""
    lines = read_lines(path)
    data = [(number, line) for number, line in enumerate(lines, 1)
            if not NO_DATA.fullmatch(line.strip())]
    if not data:
        say("warning: the list contains no aliases")
        return AliasList([], [])
    merges = is_table([line for _, line in data])
    entries = table_entries(data_rows(lines, SEPARATORS, path)) if merges else postfix_entries(data)
    first: dict[str, Alias] = {}
    faults = []
    for entry in entries:
        earlier = first.setdefault(name_key(entry.name), entry)
        if earlier is not entry and merges:
            earlier.targets += entry.targets
        elif earlier.targets != entry.targets:
            faults.append("line %d, %s: ignored, as by Postfix, because line %d has the same name; "
                          "to merge such lines, put all targets into one"
                          % (entry.number, entry.name, earlier.number))
    return AliasList(list(first.values()), faults)
