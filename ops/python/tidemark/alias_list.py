"""alias_list.py: reads a list of aliases: a Postfix virtual table, /etc/aliases, or a table from a
spreadsheet or a database."""
from __future__ import annotations

import re
from dataclasses import dataclass

from tidemark.account_names import name_key
from tidemark.list_rules import Review, Rules
from tidemark.lists import (NO_DATA, SEPARATORS, TITLE_ROWS_MAX, Row, Table, below_heading,
                            data_rows, heading_word, named_heading, read_lines)
from tidemark.messages import Trouble, say

# The headings of the two columns, as lists.heading_word() gives them. Earlier words are preferred.
NAMES = ("alias aliases aliasaddress aliasname source from address email emailaddress mail name "
         "adresse quelle von primaryemail primaryaddress primarysmtpaddress").split()
TARGETS = ("targets target goto destination destinations forwardto forward forwarding to recipient "
           "recipients members member account mailbox user username ziel ziele empfänger "
           "an").split()
TABLE_ROW = re.compile(r'\s*("[^"]*"|[^\s,;|:]*)\s*[,;|]')
ENTRY = re.compile(r'\s*"?([^\s:",;]+)"?(?:\s*(?::|=>?|->)\s*|\s+|$)(.*)')


@dataclass
class Alias:
    number: int  # of its first line
    name: str
    targets: list[str]
    is_in_table: bool = False  # as opposed to a Postfix map


@dataclass
class AliasList:
    aliases: list[Alias]
    faults: list[str]
    disabled: list[str]  # the names in the rows that a status column disables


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


def table_of(rows: list[Row], rules: Rules) -> Table:
    known = next((at for at, row in enumerate(rows[:TITLE_ROWS_MAX])
                  if heading_columns(row.cells)), None)
    found = named_heading(rows, rules.columns) if known is None else known
    table = Table(rows) if found is None else below_heading(rows, found, known is not None)
    return table.assign(rules.columns)


def columns_of(table: Table) -> tuple[list[int], list[int]]:
    """Returns the columns of the names and those of the targets."""
    width = max([len(table.titles), *(len(row.cells) for row in table.rows)])
    names, targets = ([at for at, meaning in table.assigned.items() if meaning == wanted]
                      for wanted in ("alias", "target"))
    free = [at for at in range(width) if not table.is_taken(at)]
    if not table.heading:
        names = names or free[:1]
        return names, targets or [at for at in free if at not in names]
    words = {at: word for at, word in enumerate(words_of(table.heading)) if at in free}
    # --column adds to the columns whose headings are clear, and replaces the others.
    name = next((word for word in NAMES if word in words.values()
                 and (not names or word.startswith("alias"))), None)
    names += [at for at in words if words[at] == name][:None if "alias" in (name or "") else 1]
    words = {at: word for at, word in words.items() if at not in names}
    target = next((word for word in TARGETS + NAMES * (not targets) if word in words.values()),
                  None)
    targets += [at for at in words if words[at] == target]
    for columns in (names, targets):  # Addresses without quotes overflow the last column.
        if len(table.heading) - 1 in columns:
            columns += [at for at in free if at >= len(table.heading)]
    return sorted(names), sorted(targets)


def is_own_domain(table: Table, name: str, domain: str) -> bool:
    """iRedMail's table, headed by address and forwarding, names a catch-all by its domain."""
    if domain:
        return name.lower() == domain.lower()
    return "." in name and {"address", "forwarding"} <= set(words_of(table.heading))


def names_in(table: Table, row: Row, columns: list[int], targets: list[int]) -> list[str]:
    """A table that has a row for each account may give it any number of aliases, or none."""
    cells = [row.cell(at).strip() for at in columns]
    names = [name for cell in cells
             for name in (targets_in(cell) if re.search("@.*@|[,;]", cell) else [cell]) if name]
    domain = row.cell(table.column("domain")).strip()
    lists_accounts = len(columns) > 1 or any(
        "alias" in table.title(at).lower() and at > min(targets, default=at) for at in columns)
    if not names and not lists_accounts:
        names = [""]  # an error, or the domain's catch-all
    return [name if "@" in name else "@" + name if is_own_domain(table, name, domain) else
            name + "@" + domain if domain else name for name in names]


def table_entries(table: Table, review: Review) -> tuple[list[Alias], list[Alias]]:
    """Returns the active entries and the disabled ones."""
    names, targets = columns_of(table)
    if table.titles and not (names and targets):
        raise Trouble("the list needs a column of aliases and one of targets; pass --column "
                      "HEADING=%s" % ("target" if names else "alias"))
    used = dict.fromkeys(names, "alias") | dict.fromkeys(targets, "target")
    if (domain := table.column("domain")) is not None:
        used[domain] = "domain"
    review.columns(table, used, [at for at in targets if not table.heading or not table.title(at)],
                   takes_passwords=False)
    disabled = review.disabled(table)
    entries = [Alias(row.number, name, targets_in(",".join(map(row.cell, targets))), True)
               for row in table.rows for name in names_in(table, row, names, targets)]
    return ([entry for entry in entries if entry.number not in disabled],
            [entry for entry in entries if entry.number in disabled])


def indent_of(line: str) -> int:
    return len(line) - len(line.lstrip())


def postfix_entries(lines: list[tuple[int, str]]) -> list[Alias]:
    """As in virtual(5), a line that is indented further than the first continues an entry."""
    entries: list[Alias] = []
    margin = indent_of(lines[0][1])
    for number, line in lines:
        line = re.sub(r"\s#.*", "", line)
        if indent_of(line) > margin:
            entries[-1].targets += targets_in(line)
        elif (entry := ENTRY.fullmatch(line)) is not None:
            entries.append(Alias(number, entry[1], targets_in(entry[2])))
        else:
            entries.append(Alias(number, line.strip(), []))
    return entries


def is_table(lines: list[str]) -> bool:
    """Judges by the line that begins the entry with the first address, and by a heading."""
    first = next((at for at, line in enumerate(lines) if "@" in line), 0)
    start = next(line for line in lines[first::-1] if indent_of(line) <= indent_of(lines[0]))
    return TABLE_ROW.match(start) is not None or any(
        heading_columns(re.split("[%s]" % SEPARATORS if at < first and ":" not in line else "\t",
                                 line)) for at, line in enumerate(lines[:TITLE_ROWS_MAX]))


def name_catch_all(entries: list[Alias], domain: str) -> None:
    """Exim and cPanel have a file for each domain, in which * is the catch-all. It stays as it is
    if neither the operator nor the other names determine the domain."""
    domains = {name_key(entry.name).partition("@")[2] for entry in entries if "@" in entry.name}
    domain = domain or (domains.pop() if len(domains) == 1 else "")
    for entry in entries:
        if entry.name == "*" and domain:
            entry.name = "@" + domain


def read_aliases(path: str, rules: Rules, domain: str = "") -> AliasList:
    """A table may have one row for each target. Postfix uses only the first entry for a name, so
    merging those could send mail to a recipient who never got it."""
    lines = read_lines(path)
    data = [(number, line) for number, line in enumerate(lines, 1)
            if not NO_DATA.fullmatch(line.strip())]
    if not data:
        say("warning: the list contains no aliases")
        return AliasList([], [], [])
    merges = bool(rules.columns) or is_table([line for _, line in data])
    review = Review(rules)
    entries, disabled = (table_entries(table_of(data_rows(lines, SEPARATORS, path), rules), review)
                         if merges else (postfix_entries(data), []))
    review.finish()
    for entry in disabled:
        say("line %d, %s: skipped, because it is not active" % (entry.number, entry.name))
    name_catch_all(entries, domain)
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
    return AliasList(list(first.values()), faults,
                     [entry.name for entry in disabled if name_key(entry.name) not in first])
