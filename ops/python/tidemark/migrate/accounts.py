"""accounts.py: which accounts are brought: from the command line, or from a list that people write
by hand or save from a spreadsheet."""
from __future__ import annotations

from dataclasses import dataclass

from tidemark.account_names import normal_name
from tidemark.list_rules import CONTENTS, Review, Rules, is_mask
from tidemark.lists import Table, kind_of, name_fault, read_table


class BadList(Exception):
    """The file is not what it should be; the text says where."""


@dataclass
class Account:
    name: str            # here
    old: str = ""        # on the other server; empty: the same
    password: str = ""   # there
    is_disabled: bool = False  # its mail is copied too, but --create blocks it

    @property
    def there(self) -> str:
        return self.old or self.name


def columns_of(table: Table) -> tuple[int, int | None, int | None]:
    """Returns the columns of the name, the old name and the password. Columns with an unknown
    heading keep the meaning of their position."""
    kinds = [kind_of(cell) for cell in table.heading] or ["name", "old", "password"]
    name = 0 if kinds[0] == "name" and 0 not in table.assigned else table.name_column()
    name = next((at for at, meaning in table.assigned.items() if meaning == "name"), name)
    if name != 0 or kinds[0] != "name":
        return name, table.column("old"), table.column("password")
    old = table.column("old", 1 if kinds[1:2] in ([], [None], ["name"], ["old"]) else None)
    password = table.column("password", 2 if kinds[2:3] in ([], [None], ["password"]) else None)
    return name, old, password


def review_list(table: Table, accounts: list[Account], rules: Rules) -> None:
    """Applies the rule for imports. There is an account for each row."""
    review = Review(rules)
    columns = dict(zip(("name", "old", "password"), columns_of(table)),
                   domain=table.column("domain"))
    width = max(len(table.titles), *(len(row.cells) for row in table.rows))
    used = {at: kind for kind, at in columns.items() if at is not None and at < width}
    assumed = [at for at in used if at and not kind_of(table.title(at))]
    review.columns(table, used, assumed)
    for at in assumed:
        if used[at] in CONTENTS:
            review.assumed(table, at, used[at])
    disabled, masked = review.disabled(table), []
    for row, account in zip(table.rows, accounts):
        account.is_disabled = row.number in disabled
        if is_mask(account.password):
            account.password = ""
            masked.append(row.number)
    review.passwords([(row.number, account.password) for row, account in zip(table.rows, accounts)
                      if account.password], masked)
    review.finish()


def read_list(path: str, rules: Rules | None = None) -> list[Account]:
    """Reads rows of NAME [OLD-NAME [PASSWORD]], or the columns that a heading names. An export has
    no `rules`, because it takes only the names."""
    table = read_table(path, rules.columns if rules else {})
    name_column, old_column, password_column = columns_of(table)
    width = max(3, len(table.titles), *(at + 1 for at in table.assigned))
    found: list[Account] = []
    seen: dict[str, int] = {}
    for row in table.rows:
        name = table.name_in(row, name_column)
        if name_fault(name) or len(row.cells) > width:
            raise BadList("%s, line %d: expected NAME, optionally followed by the login name and "
                          "password on the source server" % (path, row.number))
        if seen.setdefault(normal_name(name), row.number) != row.number:
            raise BadList("%s, line %d: the account %s is already listed in line %d"
                          % (path, row.number, name, seen[normal_name(name)]))
        found.append(Account(name, row.cell(old_column).strip(), row.cell(password_column)))
    if not found:
        raise BadList("%s: the file lists no accounts" % path)
    if rules is not None:
        review_list(table, found, rules)
    return found
