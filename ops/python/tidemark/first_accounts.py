"""first_accounts.py: accounts that ops/run and ops/cluster make when they start a server."""
from __future__ import annotations

from tidemark.admin import Admin, Refused, path_part
from tidemark.messages import Usage, read_new_password, warn_secret_shown

Account = tuple[str, str]  # name and password

DEMO = ("demo", "demo")  # for trying out only


def account(_: str, value: str) -> Account:
    """What --account says: NAME, whose password is asked for, or NAME:PASSWORD."""
    name, colon, password = value.partition(":")
    if not name or colon and not password:
        raise Usage("--account: invalid value for account '%s'; use NAME or NAME:PASSWORD" % name)
    if not colon:
        return name, read_new_password("password for " + name)
    if (name, password) != DEMO:
        warn_secret_shown("the password of " + name)
    return name, password


def default_accounts(admin: Admin) -> list[Account]:
    """Returns the accounts to create if the command names none. A server that already has accounts
    must not get one with a known password, nor have the password of its demo account reset."""
    return [] if admin.get("/accounts")["accounts"] else [DEMO]


def put_account(admin: Admin, one: Account) -> None:
    """It is made, or gets this password if it is there."""
    name, password = one
    try:
        admin.post("/accounts", {"name": name, "password": password})
    except Refused as e:
        if "already" not in str(e):
            raise
        admin.ask("PUT", "/accounts/" + path_part(name), {"password": password})
