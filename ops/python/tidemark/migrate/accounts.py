"""accounts.py: which accounts are brought: from the command line, or from a list that people write
by hand or save from a spreadsheet."""
from __future__ import annotations

import csv
from dataclasses import dataclass


class BadList(Exception):
    """The file is not what it should be; the text says where."""


@dataclass
class Account:
    name: str            # here
    old: str = ""        # on the other server; empty: the same
    password: str = ""   # there

    @property
    def there(self) -> str:
        return self.old or self.name


def read_text(path: str) -> str:
    with open(path, "rb") as f:
        data = f.read()
    encoding = "utf-16" if data[:2] in (b"\xff\xfe", b"\xfe\xff") else "utf-8-sig"
    try:
        return data.decode(encoding)
    except UnicodeDecodeError:
        return data.decode("latin-1")


def read_list(path: str) -> list[Account]:
    """NAME [OLD-NAME [PASSWORD]] on each line, separated by commas, semicolons or tabs. A first
    line of headings, empty lines and lines that begin with # say nothing."""
    lines = read_text(path).splitlines()
    text = [line if line.strip() and not line.lstrip().startswith("#") else "" for line in lines]
    first = next((line for line in text if line), "")
    delimiter = next((d for d in "\t;," if d in first), ",")
    found: list[Account] = []
    seen: dict[str, int] = {}
    for number, line in enumerate(text, 1):
        if not line:
            continue
        row = [cell.strip() for cell in next(csv.reader([line], delimiter=delimiter))]
        if not found and row[0].lower() in ("name", "account", "user", "username", "mailbox"):
            continue
        if not row[0] or len(row) > 3:
            raise BadList("%s, line %d: expected NAME, optionally followed by the login name and "
                          "password on the source server" % (path, number))
        if row[0].lower() in seen:
            raise BadList("%s, line %d: the account %s is already listed in line %d"
                          % (path, number, row[0], seen[row[0].lower()]))
        seen[row[0].lower()] = number
        found.append(Account(*row))
    if not found:
        raise BadList("%s: the file lists no accounts" % path)
    return found
