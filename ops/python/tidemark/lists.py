"""lists.py: reads lists of accounts that users write by hand, export from a database or save from a
spreadsheet. It removes everything that is not data; the caller gives the cells their meaning."""
from __future__ import annotations

import functools
import re
from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass, field

from tidemark.messages import Trouble, say
from tidemark.text_files import raw_lines

SEPARATORS = "\t,;|"
HINT = re.compile(r'"?sep=(.)"?[\t,;|]*', re.I)  # Excel's way to name the separator
# Empty rows, rules, comments, and the frames that Markdown and SQL clients add.
NO_DATA = re.compile(r'[-+=\s,;|:"]*|"?#.*|```\w*|\(\d+ rows?\)')
QUOTED = re.compile(r' *"((?:[^"]|"")*)" *')
UNCLOSED = re.compile(r' *"(?:[^"]|"")*')
ADDRESS = re.compile(r"[^\s,;|:\"]+@[\w.-]+")
# The row that a spreadsheet or a report adds below a table.
TOTAL = re.compile(r"((grand|sub)[ -]?)?totals?( .*)?|sum|count|average|(gesamt|zwischen)?summe|"
                   r"gesamt(ergebnis)?|insgesamt|ergebnis|anzahl|somme|suma|totale|totaal", re.I)
AMOUNT = re.compile(r"[-\d.,'\s]*([KMGT]i?B?|%|bytes|accounts?|users?|mailboxes)?|=.*\)", re.I)
QUOTED_LINES_MAX = 50
TITLE_ROWS_MAX = 10

# The headings of each kind of column, without spaces and punctuation. Earlier words are preferred.
HEADINGS = {
    "name": "username user login loginname account accountname mailbox benutzername benutzer konto "
            "postfach utilisateur identifiant usuario email emailaddress emailadresse mail "
            "mailaddress mailadresse address adresse adresseemail courriel correo userid name "
            "usernames users accounts mailboxes emails addresses names primaryemail "
            "primarysmtpaddress userprincipalname".split(),
    "password": "password passwordhash hash pass passwd pwd pw crypt passwort kennwort motdepasse "
                "contraseña oldpassword sourcepassword userpassword".split(),
    "old": "oldname old olduser oldusername oldlogin oldaccount source sourcename".split(),
    "domain": ["domain"],
    "quota": "quota storage quotabytes mailboxquota mailboxsize size speicher kontingent".split(),
}
# The headings of status columns: those in which yes means active, those in which it means disabled,
# and those that have words.
STATUS_HEADINGS = {
    "active": "active|enabled?|activated|aktiv|aktiviert|actif|activo",
    "disabled": "(disabled?|inactive|deactivated|suspended|locked|blocked|banned|deleted|archived|"
                "expired)(at|on)?|nologin|blockcredential|inaktiv|deaktiviert|gesperrt",
    "status": "status|state|statut|estado|zustand|zimbraaccountstatus",
    "flags": "useraccountcontrol",  # Active Directory's bits
}
STATUS_PREFIX = "(is)?(account|user|mailbox|alias|login|signin|konto)?(is)?"
# Other words that show a row to be a heading, although they give no column a meaning.
NAME_LIKE = re.compile(r"upn|u?id|.*(name|mail|address|login|account)")
# These show it even in the place of an account's name, above any values.
NO_ACCOUNT = re.compile(r"identity|.*(principal|mailad+ress|(account|anzeige|anmelde|logon)name).*")
HEADING_TEXT = re.compile(r"([^\W\d]|[ '()-])*")
HEADING_UNIT = re.compile(r"[\s_(\[]+(?:in )?([KMGT]i?B|bytes)[)\]]?$", re.I)
HEADING_REMARK = re.compile(r"[(\[](required|read.?only)[)\]]\s*$", re.I)


@dataclass
class Row:
    number: int       # of its first line in the file
    text: str
    separator: str    # empty if the row has only one cell
    cells: list[str]  # without empty cells at the end

    def cell(self, index: int | None) -> str:
        return self.cells[index] if index is not None and index < len(self.cells) else ""


@dataclass
class Table:
    rows: list[Row]
    heading: list[str] = field(default_factory=list)  # empty: positions give the meanings
    titles: list[str] = field(default_factory=list)   # the heading row, even if it is not known
    assigned: dict[int, str] = field(default_factory=dict)  # the meanings from --column

    def title(self, at: int) -> str:
        return self.titles[at].strip() if at < len(self.titles) else ""

    def label(self, at: int) -> str:
        """Returns what --column calls the column."""
        return self.title(at) or str(at + 1)

    def assign(self, columns: Mapping[str, str]) -> Table:
        """Takes the meanings that the operator has given to headings or column numbers."""
        for label, meaning in columns.items():
            found = [at for at, title in enumerate(self.titles) if is_same_label(title, label)]
            if not found and not re.fullmatch("[1-9][0-9]{0,3}", label):
                raise Trouble("--column: the list has no column '%s'" % label)
            self.assigned.update(dict.fromkeys(found or [int(label) - 1], meaning))
        for meaning in HEADINGS:
            if list(self.assigned.values()).count(meaning) > 1:
                raise Trouble("--column: only one column can have the meaning %s" % meaning)
        return self

    def statuses(self) -> dict[int, str]:
        """Returns the key of STATUS_HEADINGS for each column that gives a status."""
        kinds = {at: status_kind(title) for at, title in enumerate(self.titles)} | self.assigned
        return {at: kind for at, kind in kinds.items() if kind in STATUS_HEADINGS}

    def is_taken(self, at: int) -> bool:
        """Returns whether the column cannot have the usual meaning of its position."""
        return at in self.assigned or status_kind(self.title(at)) != ""

    def column(self, kind: str, position: int | None = None) -> int | None:
        """Returns the index of the column that was assigned this kind, or whose heading is one of
        HEADINGS[kind]. Otherwise it returns `position`, unless that has another meaning."""
        words = [heading_word(cell) * (at not in self.assigned)
                 for at, cell in enumerate(self.heading)]
        found = [at for at, meaning in self.assigned.items() if meaning == kind]
        found += [words.index(word) for word in HEADINGS[kind] if word in words]
        return found[0] if found else (
            None if position is None or self.is_taken(position) else position)

    def name_column(self) -> int:
        found = self.column("name", 0)
        if found is None:
            raise Trouble("no column has the account names; pass --column HEADING=name")
        return found

    def name_in(self, row: Row, column: int) -> str:
        """Returns the account name, completed by the column "domain" if there is one."""
        name, domain = row.cell(column).strip(), row.cell(self.column("domain")).strip()
        return name + "@" + domain if name and domain and "@" not in name else name


@functools.lru_cache(maxsize=1000)
def heading_word(cell: str) -> str:
    """Only a remark in brackets is removed from a password's heading, because "Password required"
    and "Password?" are other columns."""
    whole = re.sub(r"[^\w?]|_", "", HEADING_REMARK.sub("", cell).lower())
    word = re.sub(r"[\W_]", "", HEADING_UNIT.sub("", cell).lower())
    word = word.removesuffix("required").removesuffix("readonly")
    return whole if word in HEADINGS["password"] else word


def mentions_password(cell: str) -> bool:
    """Returns whether a heading may be that of passwords, such as "Initial password"."""
    return re.search(r"(passwor[dt]|kennwort)(plain|clear)?(text|hash)?$",
                     heading_word(cell).rstrip("?").removesuffix("required")) is not None


def kind_of(cell: str) -> str | None:
    """Returns the kind of column that has this heading."""
    return next((kind for kind, words in HEADINGS.items() if heading_word(cell) in words), None)


def status_kind(cell: str) -> str:
    """Returns the key of STATUS_HEADINGS for this heading, or ""."""
    return next((kind for kind, words in STATUS_HEADINGS.items()
                 if re.fullmatch("%s(%s)" % (STATUS_PREFIX, words), heading_word(cell))), "")


def is_same_label(cell: str, label: str) -> bool:
    return not label.isdigit() and cell.lower().split() == label.lower().split()


def name_fault(name: str) -> str | None:
    """Detects a name that still contains other cells, such as a password. The result does not
    repeat the name."""
    if not name:
        return "the account name is missing"
    if re.search(r'[\t,;|:"]', name) or ("@" in name and not is_domain(name.rpartition("@")[2])):
        return ("the first column is not an account name; separate the columns with commas, "
                "semicolons or tabs")
    return None


def is_domain(text: str) -> bool:
    return re.fullmatch(r"([A-Za-z0-9_.-]|[^\x00-\x7f\s])+", text) is not None


# ---- text ----

def decode(data: bytes, path: str) -> list[str]:
    """Returns the lines. Those that are not in UTF-8 are read as Windows-1252."""
    if data.startswith((b"PK\x03\x04", b"\xd0\xcf\x11\xe0")):
        raise Trouble("%s is a spreadsheet or an archive; save the list as CSV" % path)
    try:
        raw = raw_lines(data)
    except UnicodeDecodeError as e:
        raise Trouble("%s is not a text file; save the list as CSV in UTF-8" % path) from e
    lines, guessed = [], []
    for number, line in enumerate(raw, 1):
        try:
            lines.append(line.decode())
        except UnicodeDecodeError:
            lines.append(line.decode("cp1252", "replace"))
            guessed.append(number)
    if guessed:
        say("warning: %s is not in UTF-8 (first in line %d), so it is read as Windows-1252"
            % (path, guessed[0]))
    return lines


# ---- cells ----

def first_separator(text: str, separators: str) -> str:
    """Account names contain no separators, so the first one in the row is not part of a cell."""
    quoted = QUOTED.match(text)
    return next((c for c in text[quoted.end() if quoted else 0:] if c in separators), "")


def split_cells(text: str, separator: str) -> list[str] | None:
    """Returns None if the last cell has no closing quote. Only quoted cells keep their spaces."""
    cells, at = [], 0
    while at <= len(text):
        quoted = QUOTED.match(text, at) if separator != ":" else None
        if quoted and text[quoted.end():quoted.end() + 1] in ("", separator):
            cells.append(quoted[1].replace('""', '"'))
            at = quoted.end() + 1
        elif separator != ":" and UNCLOSED.fullmatch(text, at):
            return None
        else:
            end = text.find(separator, at) if separator else -1
            end = len(text) if end < 0 else end
            cells.append(text[at:end].strip())
            at = end + 1
    while cells and not cells[-1].strip():
        cells.pop()
    return cells


def rows_of(lines: list[str], separators: str, path: str) -> Iterator[Row]:
    hinted, at = "", 0
    while at < len(lines):
        text, number = lines[at], at + 1
        at += 1
        hint = HINT.fullmatch(text.strip(" "))
        hinted = hint[1] if hint else hinted
        if hint or NO_DATA.fullmatch(text.strip()):
            continue
        separator = hinted or first_separator(text, separators)
        while (cells := split_cells(text, separator)) is None:
            if at == len(lines) or at - number == QUOTED_LINES_MAX:
                raise Trouble("%s, line %d: a quotation mark is not closed" % (path, number))
            text += "\n" + lines[at]
            at += 1
        yield Row(number, text.strip(), separator, cells)


# ---- the heading ----

def is_heading(row: Row, has_addresses: bool) -> bool:
    """`has_addresses`: later rows contain mail addresses. An account may be called "user" or
    "mail", so the other cells must look like headings too."""
    cells = [cell for cell in row.cells if cell]
    kinds = [kind_of(cell) for cell in cells]
    if "name" not in kinds or "@" in row.text:
        return False
    if sum(bool(kind or mentions_password(cell)) for kind, cell in zip(kinds, cells)) > 1:
        return True
    if row.separator == ":":
        return False
    if any(map(status_kind, cells)):
        return True
    return all(re.fullmatch(r"([^\W\d]|[ ()-])+", cell) for cell in cells) and (
        has_addresses or heading_word(cells[0]) != "mail")


def is_unknown_heading(rows: list[Row]) -> bool:
    """Returns whether the first row begins with no account's name, or consists of words above
    names of another form: mail addresses, or names in lower case."""
    first = rows[0]
    if len(rows) == 1 or first.separator == ":" or "@" in first.text:
        return False
    if NO_ACCOUNT.fullmatch(heading_word(first.cells[0])) and (
            not first.cells[0].islower() or all(map(HEADING_TEXT.fullmatch, first.cells))):
        return True
    if len(first.cells) > 1 and all(cell.isalpha() and cell.istitle() for cell in first.cells) and (
            all(row.cell(0).islower() for row in rows[1:])):
        return True
    return (all(ADDRESS.fullmatch(row.cell(0)) for row in rows[1:])
            and all(map(HEADING_TEXT.fullmatch, first.cells))
            and (first.cells[0][:1].isupper() or any(map(kind_of, first.cells))
                 or any(map(mentions_password, first.cells))
                 or any(NAME_LIKE.fullmatch(heading_word(cell)) for cell in first.cells)))


def is_title(row: Row) -> bool:
    return row.separator != ":" and len(row.cells) == 1 or " " in row.cell(0).strip()


def named_heading(rows: list[Row], labels: Collection[str]) -> int | None:
    """Returns the index of the first row that has the most of the headings from --column."""
    counts = [sum(is_same_label(cell, label) for cell in row.cells for label in labels)
              for row in rows[:TITLE_ROWS_MAX]]
    return counts.index(max(counts)) if any(counts) else None


def below_heading(rows: list[Row], at: int, is_known: bool = True) -> Table:
    """Removes the heading, the title rows above it and its repetitions."""
    cells = rows[at].cells
    say("skipped the heading in line %d" % rows[at].number)
    return Table([row for row in rows[at + 1:] if row.cells != cells],
                 list(cells) if is_known else [], cells)


def split_heading(rows: list[Row], columns: Mapping[str, str]) -> Table:
    has_addresses = any(ADDRESS.fullmatch(cell) for row in rows[:100] for cell in row.cells)
    found = None
    for at, row in enumerate(rows[:TITLE_ROWS_MAX]):
        if is_heading(row, has_addresses) and (at == 0 or len(row.cells) > 1 or has_addresses):
            found = at
            if len(row.cells) > 1:
                break
        elif any(ADDRESS.fullmatch(cell) for cell in row.cells) or not is_title(row) or (
                not has_addresses and " " not in row.text):
            break
    if found is not None:
        return below_heading(rows, found)
    if (found := named_heading(rows, columns)) is not None:
        return below_heading(rows, found, "name" in columns.values())
    return below_heading(rows, 0, False) if rows and is_unknown_heading(rows) else Table(rows)


def without_totals(rows: list[Row]) -> list[Row]:
    """An account may be called "total", so the row must also differ from the others."""
    has_addresses = any("@" in row.text for row in rows)
    kept = []
    for row in rows:
        label, *amounts = [cell.strip() for cell in row.cells if cell.strip()]
        if (TOTAL.fullmatch(label.rstrip(":")) and "@" not in row.text
                and all(map(AMOUNT.fullmatch, amounts))
                and (has_addresses or not label.islower() or (amounts and not row.cell(1)))):
            say("skipped the total in line %d" % row.number)
        else:
            kept.append(row)
    return kept


def read_lines(path: str) -> list[str]:
    """Reads the file, or stdin if `path` is "-"."""
    with open(0 if path in ("-", "/dev/stdin") else path, "rb") as f:
        return decode(f.read(), path)


def data_rows(lines: list[str], separators: str, path: str) -> list[Row]:
    """Each row may use any of `separators`."""
    rows = without_totals([row for row in rows_of(lines, separators, path) if row.cells])
    while rows and all(row.separator != ":" and not row.cells[0] for row in rows):
        for row in rows:  # The table starts in a later column, or is drawn with "|".
            del row.cells[0]
    return rows


def read_table(path: str, columns: Mapping[str, str], separators: str = SEPARATORS) -> Table:
    return split_heading(data_rows(read_lines(path), separators, path), columns).assign(columns)
