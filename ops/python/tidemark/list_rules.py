"""list_rules.py: the one rule for all imports of lists, so that none guesses about access.

- A column that gives a status is heeded.
- An unknown status value stops the import before it changes anything. So does an unknown column of
  yes-or-no values or of addresses. The operator maps or ignores it with --column or --status.
- Below a heading, only a known heading or --column makes a column that of the passwords. One that
  seems to have them stops the import, and yes-or-no values are never passwords.
- Other unknown columns, masked passwords and a password that many rows share cause a warning, or a
  stop with --strict.
"""
from __future__ import annotations

import re
import shlex
from collections.abc import Collection, Iterable
from dataclasses import dataclass, field

from tidemark.account_names import name_key
from tidemark.cli.parser import Given
from tidemark.lists import Row, Table, heading_word, kind_of, mentions_password
from tidemark.messages import Trouble, counted, say

YES = "1 y yes t true on ja j wahr oui vrai si sí verdadero $true vero waar ✓ ✔".split()
NO = "0 n no f false off nein falsch non faux falso $false nee onwaar ✗ ✘".split()
INITIALS = "y t j n f si".split()  # They count only if the column has no other values.
ACTIVE = "active enabled activated aktiv aktiviert actif activo".split()
DISABLED = ("disabled inactive deactivated suspended locked blocked closed deleted archived "
            "expired inaktiv deaktiviert gesperrt inactif désactivé inactivo").split()
EMPTY = ("", "null", r"\n")
# Columns of common exports that can look like a status or an alias, but affect neither.
HARMLESS = re.compile(r"id|uid|gid|(domain|user|account|mailbox|alias|employee)id|"
                      r"(recovery|manager|homesecondary|worksecondary)email|emailother|"
                      r"2sven(rolled|forced)|sogovisible|lang(uage)?|locale|country|"
                      r"(first|middle|last|full|display)name")
ADDRESS = re.compile(r"[^\s@]+@[\w.-]*\w(?![\w./-])")
STARS = re.compile(r"(\{[\w.-]+\})?[*•●·∗]{2,}|[^{$]*[*•●∗]{4}.*")
OTHER_MASKS = re.compile(r"[-–—•●.#?_]+|x{3,}|#?n/a|#(nv|name\?|ref!|value!)|"
                         r"\$?(true|false)|wahr|falsch|vrai|faux|verdadero|falso|"
                         r"(err|fehler) ?:5\d\d|"
                         r"\** ?[<\[(]?(redacted|hidden|masked|not shown|unchanged)[>\])]? ?\**|"
                         r"[<\[(](none|null|empty|not set|encrypted|password)[>\])]|"
                         r"none|null|nan|undefined|value-blocked|"
                         r"system\.(security\.securestring|(byte|object|string)\[\])|\*lk\*|"
                         r"microsoft\.(activedirectory|exchange|graph|online)\.[\w.]+", re.I)
# In capitals, this is a spreadsheet's error in any language, such as #NV, #DIV/0! or #¡VALOR!.
CELL_ERROR = re.compile(r"#[¡¿]?[^\W\d]([^\W\d]|[/. -])*(/0|_0)?[!?]?")
HASH = re.compile(r"[!*]*(\{[\w.-]+\}|\$[\w-]+\$.*\$)")  # It names its scheme, and may be locked.
GUID = re.compile(r"\{[0-9a-f-]{36}\}", re.I)
CONTENTS = {"password": "passwords", "old": "login names on the source server"}
ACCOUNT_DISABLED_BIT = 2  # of userAccountControl
SHARED_FROM = 3  # accounts with the same password
VALUES_SHOWN = 5


@dataclass
class Rules:
    """What the operator has specified."""
    columns: dict[str, str] = field(default_factory=dict)   # meanings, by heading or number
    statuses: dict[str, str] = field(default_factory=dict)  # "active" or "disabled", by value
    is_strict: bool = False
    is_dry_run: bool = False


def rules_of(given: Given) -> Rules:
    return Rules(dict(given.column), {value.lower(): meaning for value, meaning in given.status},
                 given.strict, given.dry_run)


def is_mask(password: str) -> bool:
    """Detects what an export writes in place of a password that it does not reveal."""
    text = password.strip()
    return bool(STARS.fullmatch(text) or OTHER_MASKS.fullmatch(text)
                or (text == text.upper() and CELL_ERROR.fullmatch(text)))


def word_of(cell: str) -> str:
    """Programs that compute with tables write 1 as 1.0."""
    return re.sub(r"^([01])[.,]0+$", r"\1", cell.strip().lower())


def is_yes_or_no(values: list[str]) -> bool:
    """A count does not qualify because it is often 0 or 1, nor a name because it is "J"."""
    others = [value for value in values if value not in YES + NO + ACTIVE + DISABLED]
    clear = len(values) - len(others) - sum(value in INITIALS for value in values)
    numbers = {value for value in others if value[0].isdigit()}
    numbers -= {"2"} if "0" in values else set()  # as in mailcow, a third state
    return bool(values) and clear >= len(others) and not numbers


def says_disabled(kind: str, value: str) -> bool | None:
    """Returns None if the value is unknown or ambiguous. Systems disagree on whether the status 0
    is the good one, and "active" under "locked" can describe the lock."""
    if value in DISABLED:
        return True
    if kind == "flags":
        return bool(int(value) & ACCOUNT_DISABLED_BIT) if value.isdecimal() else None
    if kind == "disabled":
        return True if value in YES else False if value in (*NO, *EMPTY) else None
    if kind == "status" and value.isdigit():
        return None
    return False if value in YES + ACTIVE else True if value in NO else None


class Review:
    """Collects the doubts about one list. The reader calls finish() before it returns anything."""

    def __init__(self, rules: Rules) -> None:
        self.rules = rules
        self.stops: list[str] = []

    def warn(self, text: str, prefix: str = "warning: ") -> None:
        if self.rules.is_strict:
            self.stops.append("--strict: " + text)
        else:
            say(prefix + text)

    def finish(self) -> None:
        for text in self.stops[:-1]:
            say(text)
        if self.stops:
            raise Trouble(self.stops[-1] + ". Nothing was imported")

    # ---- columns ----

    def columns(self, table: Table, used: dict[int, str], assumed: Collection[int] = (),
                takes_passwords: bool = True) -> None:
        """`used` has the meaning of each column that the reader takes. The meanings of the
        `assumed` ones follow only from their positions."""
        used = {**used, **table.statuses(), **table.assigned}
        names = [at for at, meaning in used.items() if meaning == "name"]
        ignored = []
        lacks_passwords = takes_passwords and "password" not in used.values()
        for at in range(max([len(table.titles), *(len(row.cells) for row in table.rows)])):
            # The unnamed fields of a passwd-file have their own meanings.
            rows = [row for row in table.rows if row.cell(at).strip().lower() not in EMPTY
                    and (row.separator != ":" or table.title(at))]
            is_known = HARMLESS.fullmatch(heading_word(table.title(at)))
            has_flags = is_yes_or_no([word_of(row.cell(at)) for row in rows])
            if at in used and (at not in assumed or table.is_taken(at)):
                if has_flags and used[at] == "password":
                    self.stops.append("the column '%s' contains yes-or-no values, which are no "
                                      "passwords; pass %s" % (table.label(at),
                                                              column_option(table, at, "ignore")))
            elif not is_known and has_flags:
                self.unknown(table, at, "yes-or-no values", ("active", "disabled"))
            elif at in used:
                continue
            elif not is_known and has_other_addresses(rows, at, names):
                self.unknown(table, at, "addresses", ("MEANING",))
            elif lacks_passwords and table.title(at) and seems_passwords(table, at, rows):
                self.stops.append(doubt_about(table, at, "password"))
            elif table.heading and table.title(at):
                ignored.append(table.title(at))
        if ignored and not any(row.separator == ":" for row in table.rows):
            self.warn("ignored the columns with these headings: " + ", ".join(ignored), "")
        if self.rules.is_dry_run and used and any(row.separator != ":" for row in table.rows):
            say("columns: " + ", ".join("%s=%s" % (table.label(at), used[at])
                                        for at in sorted(used)))

    def assumed(self, table: Table, at: int, meaning: str) -> None:
        """Takes a column that has its meaning, a key of CONTENTS, only by its position."""
        if not table.title(at) or kind_of(table.title(at)) == meaning or table.is_taken(at):
            return
        rows = [row for row in table.rows if row.cell(at).strip().lower() not in EMPTY]
        if any("the column '%s'" % table.label(at) in stop for stop in self.stops) and (
                meaning == "password"):
            return  # columns() has given better advice
        if (meaning == "password" or HARMLESS.fullmatch(heading_word(table.title(at)))
                or has_other_addresses(rows, at, [0])):
            self.stops.append(doubt_about(table, at, meaning))
        else:
            self.warn(doubt_about(table, at, meaning, ", but is read as such"))

    def unknown(self, table: Table, at: int, what: str, meanings: tuple[str, ...]) -> None:
        self.stops.append("the column '%s' contains %s, and its meaning is unknown; pass %s" % (
            table.label(at), what, " or ".join(
                column_option(table, at, meaning) for meaning in (*meanings, "ignore"))))

    # ---- statuses ----

    def disabled(self, table: Table) -> set[int]:
        """Returns the line numbers of the rows that any status column disables."""
        found = set()
        for at, kind in table.statuses().items():
            unknown: dict[str, Row] = {}
            is_blank = not any(row.cell(at).strip() for row in table.rows)
            if is_blank and table.rows and kind != "disabled":
                self.warn("ignored the column '%s', because it is empty" % table.label(at), "")
            for row in () if is_blank else table.rows:
                value = word_of(row.cell(at))
                answer = says_disabled(kind, value)
                mapped = self.rules.statuses.get(value, self.rules.statuses.get("*")
                                                 if answer is None else None)
                if mapped == "disabled" or (mapped is None and answer):
                    found.add(row.number)
                elif mapped is None and answer is None:
                    unknown.setdefault(value, row)
            for value, row in list(unknown.items())[:VALUES_SHOWN]:
                self.unknown_status(table, at, value, row)
        return found

    def unknown_status(self, table: Table, at: int, value: str, row: Row) -> None:
        if len(row.cells) > len(table.titles) > 0:  # The value may be a part of a password.
            self.stops.append("line %d has more columns than the heading, so its status is unknown;"
                              " quote the values that contain a separator" % row.number)
            return
        self.stops.append(
            "line %d: the status '%s' in the column '%s' is unknown; pass --status %s, --status %s "
            "or %s" % (row.number, value, table.label(at), shlex.quote(value + "=active"),
                       shlex.quote(value + "=disabled"), column_option(table, at, "ignore")))

    # ---- passwords ----

    def passwords(self, passwords: Iterable[tuple[int, str]], masked: list[int]) -> None:
        """Takes the line number and the password of each account, and the lines with a mask."""
        if masked:
            self.warn("%s a mask or an error, such as **** or #N/A, instead of a password, first "
                      "line %d; these are ignored"
                      % (counted(len(masked), "line has", "lines have"), masked[0]))
        lines: dict[str, list[int]] = {}
        for number, password in passwords:
            lines.setdefault(password, []).append(number)
        shared: list[int] = max(lines.values(), key=len, default=[])
        if len(shared) >= SHARED_FROM:
            self.warn("%d accounts have the same password, first in line %d; check "
                      "that it is a real one" % (len(shared), shared[0]))


def column_option(table: Table, at: int, meaning: str) -> str:
    return "--column " + shlex.quote("%s=%s" % (table.label(at), meaning))


def doubt_about(table: Table, at: int, meaning: str, consequence: str = "") -> str:
    return "the column '%s' is not known to contain %s%s; pass %s or %s" % (
        table.title(at), CONTENTS[meaning], consequence, column_option(table, at, meaning),
        column_option(table, at, "ignore"))


def seems_passwords(table: Table, at: int, rows: list[Row]) -> bool:
    cells = [row.cell(at) for row in rows if not is_mask(row.cell(at))]
    return any(mentions_password(table.title(at)) or (HASH.match(cell) and not GUID.match(cell))
               for cell in cells)


def has_other_addresses(rows: list[Row], at: int, names: list[int]) -> bool:
    """Returns whether the column mostly has addresses, and does not just repeat the names."""
    found = [row for row in rows if ADDRESS.search(row.cell(at))]

    def repeats_name(row: Row) -> bool:
        address = name_key(row.cell(at).strip())
        return any(name_key(row.cell(name).strip()) in (address, address.partition("@")[0])
                   for name in names)
    return 2 * len(found) >= len(rows) and not all(map(repeats_name, found))


def import_summary(what: str, count: dict[str, int], is_dry_run: bool) -> str:
    """Returns a sentence such as "Accounts: 2 added, 0 failed."."""
    return "%s: %s.%s" % (what, ", ".join("%d %s" % (n, outcome) for outcome, n in count.items()),
                          " This was a dry run, so nothing was changed." * is_dry_run)
