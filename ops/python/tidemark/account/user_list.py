"""user_list.py: converts the rows of the list that ops/account import reads into accounts.

A row is a line of a passwd-file (NAME:HASH:UID:GID:GECOS:HOME:SHELL:EXTRA), or a row of a table
with the columns NAME, PASSWORD and EXTRA, or with the columns that its heading names.
"""
from __future__ import annotations

import pwd
import re
import time
from typing import NamedTuple

from tidemark.account_names import name_key
from tidemark.list_rules import HASH, Review, Rules, is_mask
from tidemark.lists import HEADING_UNIT, SEPARATORS, Row, Table, name_fault, read_table
from tidemark.messages import counted, say
from tidemark.migrate.quota_rules import BadQuota, Quota, quota_of
from tidemark.sizes import parse_size

MEANS_NOTHING = ("", "x", "*", "!", "!!", "!*", "NULL", r"\N")  # where a hash would stand
NO_QUOTA = ("", "-", "-1", "none", "unlimited", "default", "null", r"\n")
SHADOW = re.compile(r"[^:]+:[^:]*(:-?\d*){7}$")
PASSWD = re.compile(r"[^:]+:[^:]*:(\d+):\d+:[^:]*:/[^:]*:/[^:]*$")  # with a shell
PASSWD_FIELDS = 8
PEOPLE_FROM = 1000  # as in /etc/login.defs
NOBODY = 65534
BLOCKED = "This account is blocked"

DES_HASH = re.compile(r"[./0-9A-Za-z]{12}[.26AEIMQUYcgkosw]")
DIGEST = re.compile(r"\*?[0-9A-Fa-f]{32,}|[+/0-9A-Za-z]{22,}={1,2}|[+/0-9A-Za-z]{32,}")
COMMAS_IN_HASH = {"$argon2": 2, "{SCRAM-": 3, "$bcrypt-sha256$v": 2, "$bcrypt-sha256$2": 1}


class Access(NamedTuple):
    """Who may log in, as the admin port takes it."""
    blocked: str | None  # why, if it is
    networks: list[str]  # from where; none: from everywhere


class Line(NamedTuple):
    number: int
    name: str
    hash: str | None  # as the admin port takes it; None: there is no password
    quota: Quota
    access: Access
    is_masked: bool   # the list hides the password
    has_password_column: bool
    is_disabled: bool  # by a status column
    stated: tuple[str, ...]  # the fields of `access` that the list has a say in

    def keeps_password(self) -> bool:
        """Returns whether an existing account keeps its own."""
        return self.is_masked or not self.has_password_column


class UserList(NamedTuple):
    lines: list[Line]
    faults: list[str]   # one message for each rejected line, without its password
    skipped: list[str]  # system users, and users who cannot log in


class Fields(NamedTuple):
    """A row whose cells have their meaning, but are not checked yet."""
    row: Row
    name: str
    password: str
    extra: str         # Dovecot's extra fields
    quota: str         # a size, or Dovecot's quota settings
    unknown: list[str]  # cells without a heading and without a known meaning


class BadLine(Exception):
    """The row cannot be imported."""


# ---- cells ----

def passwd_fields(row: Row) -> Fields:
    is_open_ended = len(row.cells) == 2 and not re.search(r":(\{[\w.-]+\})?\$", row.text)
    text = row.text if is_open_ended else row.text.rstrip(SEPARATORS + " ")
    name, password, *rest = (text + ":").split(":", PASSWD_FIELDS - 1)
    extra = rest[-1][:-1] if len(rest) == PASSWD_FIELDS - 2 else ""
    return Fields(row, name.strip(), password.strip(), extra, ":".join(rest), [])


def rejoin_hash(row: Row, column: int) -> None:
    """Repairs a hash that contains commas and is not quoted."""
    first = row.cell(column)
    commas = next((n for mark, n in COMMAS_IN_HASH.items() if mark in first), 0)
    if row.separator == "," and commas and "," not in first and HASH.match(first + "$"):
        row.cells[column:column + commas + 1] = [",".join(row.cells[column:column + commas + 1])]


def is_settings(cell: str) -> bool:
    return re.search(r"(^|\s)(nologin\b|(userdb_|quota|allow_nets)\S*=|(storage|bytes|messages)=)",
                     cell) is not None


def password_column(table: Table) -> int | None:
    return table.column("password", None if table.heading else 1)


def table_fields(table: Table, row: Row) -> Fields:
    password = password_column(table)
    if password is not None:
        rejoin_hash(row, password)
    others = [cell for at, cell in enumerate(row.cells)
              if cell and at >= (len(table.heading) or 2) and not table.is_taken(at)]
    extra = " ".join(cell for at, cell in enumerate(row.cells)
                     if at not in (0, password, *table.assigned) and is_settings(cell))
    sizes = [cell for cell in others if parse_size(cell) is not None]
    quota, column = sizes[0] if sizes else "", table.column("quota")
    if column is not None:
        unit = HEADING_UNIT.search(table.title(column))
        quota = row.cell(column).strip()
        quota += unit[1] if unit and re.fullmatch(r"[\d.,]+", quota) else ""
    if quota.lower() in NO_QUOTA or is_settings(quota):
        quota = ""
    return Fields(row, table.name_in(row, table.name_column()), row.cell(password), extra,
                  extra + (" quota_rule=*:" + quota.replace(" ", "") if quota else ""),
                  [cell for cell in others if cell not in sizes[:1] and not is_settings(cell)])


def fields_of(table: Table, row: Row) -> Fields:
    is_passwd = (row.separator == ":" and password_column(table) == 1
                 and table.assigned.get(0, "name") == "name")
    return passwd_fields(row) if is_passwd else table_fields(table, row)


# ---- passwords ----

def has_plaintext(table: Table, rows: list[Fields]) -> bool:
    """Returns whether the password column is known to hold plaintext. One hash rules that out,
    because a word such as "disabled" among hashes must not become a password."""
    column = table.column("password")
    if column is not None and re.search("hash|crypt", "".join(table.heading[column:][:1]), re.I):
        return False
    given = [f for f in rows if f.password not in MEANS_NOTHING and not is_mask(f.password)]
    if any(HASH.match(f.password) or (f.row.separator == ":" and column is None) for f in given):
        return False
    digests = sum(bool(DES_HASH.fullmatch(f.password) or DIGEST.fullmatch(f.password))
                  for f in given)
    return 2 * digests < len(given)


def hash_of(fields: Fields, scheme: str, is_plaintext: bool) -> str | None:
    password = fields.password
    if password in MEANS_NOTHING or is_mask(password):
        return None
    if is_plaintext:
        if fields.unknown:
            raise BadLine("the line has more columns than NAME and PASSWORD; add a heading row "
                          "that names the columns, and quote passwords that contain a separator")
        return "{PLAIN}" + password
    if scheme and not re.match(r"\{[\w.-]+\}", password):
        password = "{%s}%s" % (scheme, password)
    if fields.unknown and fields.row.separator != "\t" and re.match(r"\{(PLAIN|CLEAR(TEXT)?)\}",
                                                                    password, re.I):
        raise BadLine("the line has too many columns; quote passwords that contain a separator")
    if HASH.match(password) or password[0] in "!*$" or (
            DES_HASH.fullmatch(password) and fields.row.separator in ":\t"):
        return password
    raise BadLine("the password has no {SCHEME} prefix; specify its scheme with --scheme, such as "
                  "--scheme PLAIN for plaintext passwords")


# ---- other fields ----

def access_of(extra: str) -> Access:
    """Of Dovecot's fields: "nologin=y reason=.. allow_nets=192.0.2.0/24,local"."""
    fields = dict(word.partition("=")[::2] for word in extra.split())
    networks: list[str] = []
    for one in fields.get("allow_nets", "").split(","):
        networks += ["127.0.0.0/8", "::1"] if one == "local" else [one] if one else []
    blocked = fields.get("reason") or BLOCKED
    return Access(blocked if "nologin" in fields else None, networks)


def is_person(number: int) -> bool:
    return number >= PEOPLE_FROM and number != NOBODY


def is_person_here(name: str) -> bool:
    """/etc/shadow has no numbers; users of the system are the same on most machines."""
    try:
        return is_person(pwd.getpwnam(name).pw_uid)
    except (KeyError, ValueError):
        return True


def has_expired(shadow_line: str) -> bool:
    days = shadow_line.split(":")[7]
    return days.isdigit() and 0 < int(days) * 86400 <= time.time()


def may_log_in(fields: Fields) -> bool:
    """The files of a system also name who is no person, or has no password. Others mean all whom
    they name, and another server may check their passwords."""
    password = fields.password
    if SHADOW.match(fields.row.text):  # a locked hash has a "!" before it
        return (password not in MEANS_NOTHING and password[0] not in "!*"
                and is_person_here(fields.name) and not has_expired(fields.row.text))
    passwd = PASSWD.match(fields.row.text)
    return passwd is None or password not in MEANS_NOTHING or is_person(int(passwd.group(1)))


def is_misplaced(table: Table, fields: Fields) -> bool:
    """Detects PASSWORD,NAME."""
    return (not table.heading and table.column("password") is None
            and "@" not in fields.name and fields.row.separator != ":"
            and re.fullmatch(r"[\w.+-]+@[\w.-]+\.[^\W\d]{2,}", fields.password) is not None)


def is_stray(fields: Fields, has_addresses: bool) -> bool:
    """Detects a note or a sum below a table of mail addresses, whatever its wording is."""
    return (has_addresses and "@" not in fields.name and not fields.password
            and fields.row.separator != ":")


def stated_access(fields: Fields, access: Access, has_status: bool) -> tuple[str, ...]:
    """A passwd-file allows whatever it does not restrict. A table lifts a block only by a status,
    and never removes networks."""
    if fields.row.separator == ":":
        return Access._fields
    return (("blocked",) * (has_status or access.blocked is not None)
            + ("networks",) * bool(access.networks))


def line_of(fields: Fields, scheme: str, is_plaintext: bool, has_password_column: bool,
            is_disabled: bool | None) -> Line:
    """`is_disabled` is None if the list has no status."""
    try:
        quota = quota_of(fields.quota)
    except BadQuota as e:
        raise BadLine("'%s' is not a valid quota; specify a size with a unit, such as 2G"
                      % e) from e
    access = access_of(fields.extra)
    if is_disabled:
        access = access._replace(blocked=access.blocked or BLOCKED)
    is_masked = is_mask(fields.password) and fields.password not in MEANS_NOTHING
    return Line(fields.row.number, fields.name, hash_of(fields, scheme, is_plaintext), quota,
                access, is_masked, has_password_column, bool(is_disabled),
                stated_access(fields, access, is_disabled is not None))


# ---- the list ----

def review_columns(review: Review, table: Table, rows: list[Fields]) -> None:
    password = password_column(table)
    columns = {"name": table.name_column(), "password": password,
               "domain": table.column("domain"), "quota": table.column("quota")}
    review.columns(table, {at: kind for kind, at in columns.items() if at is not None},
                   [] if table.heading or password is None else [password])
    unknown = [f.row.number for f in rows if f.unknown]
    if unknown and not review.stops:
        review.warn("line %d has a column whose meaning is unknown; add a heading row such as "
                    "name,password,quota" % unknown[0])


def review_passwords(review: Review, lines: list[Line]) -> None:
    review.passwords([(line.number, line.hash) for line in lines if line.hash],
                     [line.number for line in lines if line.is_masked])
    without = [line for line in lines if line.hash is None]
    if 0 < len(without) < len(lines):
        say("warning: %s no password, first %s in line %d" % (
            counted(len(without), "account has", "accounts have"), without[0].name,
            without[0].number))


def read_users(path: str, scheme: str, rules: Rules) -> UserList:
    """`scheme`: of passwords without a {SCHEME} prefix; empty if it was not specified."""
    table, review = read_table(path, rules.columns, SEPARATORS + ":"), Review(rules)
    rows = [fields_of(table, row) for row in table.rows]
    if not rows:
        say("warning: the list contains no accounts")
    review_columns(review, table, rows)
    disabled = review.disabled(table)
    has_status = any(row.cell(at).strip() for at in table.statuses() for row in table.rows)
    is_plaintext = not scheme and has_plaintext(table, rows)
    if is_plaintext and not review.stops:
        say("the list contains no password hashes, so its passwords are read as plaintext")
    column = password_column(table)
    if column is not None and not table.heading and any(f.password for f in rows):
        review.assumed(table, column, "password")
    found = UserList([], [], [f.name for f in rows if not may_log_in(f)])
    first: dict[str, Line] = {}
    has_addresses = all("@" in f.name for f in rows if f.password) and any(f.password for f in rows)
    for fields in filter(may_log_in, rows):
        number, fault = fields.row.number, name_fault(fields.name)
        if fault is None and len(fields.name.split()) > 1 and not fields.password:
            fault = "invalid account name: it contains a space"
        if fault is None and is_misplaced(table, fields):
            fault = ("the mail address is not in the first column; add a heading row that names "
                     "the columns, such as password,email")
        if fault is None and is_stray(fields, has_addresses):
            fault = ("the row has neither a mail address nor a password, unlike the others; remove "
                     "it, or write * as its password if it is an account")
        if fault is not None:
            found.faults.append("line %d: %s" % (number, fault))
            continue
        try:
            line = line_of(fields, scheme, is_plaintext, column is not None,
                           number in disabled if has_status else None)
            earlier = first.setdefault(name_key(line.name), line)
            if line.is_disabled and not earlier.is_disabled:
                review.stops.append("line %d disables %s, but line %d does not; remove one of them"
                                    % (number, line.name, earlier.number))
            if earlier[2:] != line[2:]:
                raise BadLine("the account is already listed in line %d, with other values"
                              % earlier.number)
            if earlier is line:
                found.lines.append(line)
        except BadLine as e:
            found.faults.append("line %d, %s: %s" % (number, fields.name, e))
    review_passwords(review, found.lines)
    review.finish()
    return found
