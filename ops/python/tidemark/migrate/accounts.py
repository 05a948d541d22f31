"""accounts.py: which accounts are brought: from the command line, or from a list that people write
by hand or save from a spreadsheet."""
from __future__ import annotations

from dataclasses import dataclass

from tidemark.account_names import normal_name
from tidemark.lists import Table, kind_of, name_fault, read_table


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


def columns_of(table: Table) -> tuple[int, int | None, int | None]:
    """Returns the columns of the name, the old name and the password. Columns with an unknown
    heading keep the meaning of their position."""
    kinds = [kind_of(cell) for cell in table.heading] or ["name", "old", "password"]
    old, password = table.column("old"), table.column("password")
    if kinds[0] != "name":
        return table.column("name") or 0, old, password
    if old is None and kinds[1:2] in ([], [None], ["name"], ["old"]):
        old = 1
    if password is None and kinds[2:3] in ([], [None], ["password"]):
        password = 2
    return 0, old, password


def read_list(path: str) -> list[Account]:
    """Reads rows of NAME [OLD-NAME [PASSWORD]], or the columns that a heading names."""
    table = read_table(path)
    name_column, old_column, password_column = columns_of(table)
    found: list[Account] = []
    seen: dict[str, int] = {}
    for row in table.rows:
        name = table.name_in(row, name_column)
        if name_fault(name) or len(row.cells) > max(3, len(table.heading)):
            raise BadList("%s, line %d: expected NAME, optionally followed by the login name and "
                          "password on the source server" % (path, row.number))
        if seen.setdefault(normal_name(name), row.number) != row.number:
            raise BadList("%s, line %d: the account %s is already listed in line %d"
                          % (path, row.number, name, seen[normal_name(name)]))
        found.append(Account(name, row.cell(old_column).strip(), row.cell(password_column)))
    if not found:
        raise BadList("%s: the file lists no accounts" % path)
    return found
