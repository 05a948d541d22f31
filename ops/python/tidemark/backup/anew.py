"""anew.py: an account that is gone is made again as it was: with its passwords, limits and groups,
so that people log in as before. Its mail comes after that (back.py)."""
from __future__ import annotations

import json
import subprocess
from typing import Any

from tidemark.backup.unpack import configured
from tidemark.migrate.admin import Admin, page_of
from tidemark.messages import Trouble, say

Passwords = dict[str, dict[str, Any]]


def passwords_in(program: str, data: str) -> Passwords:
    """The hashes, by account, in a data directory that no server has."""
    with configured(data) as config:
        done = subprocess.run([program, "--config", config, "--passwords"], text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.PIPE)
    if done.returncode != 0:
        raise Trouble(done.stderr.strip())
    return {row["name"]: row for row in map(json.loads, done.stdout.splitlines())}


def settings_of(there: Admin, was: dict[str, Any]) -> dict[str, dict[str, Any]]:
    """By the pages where they are set."""
    quota = there.ask("GET", page_of(was["name"], "/quota"))
    found = {"quota": {what: q["limit"] for what, q in quota.items()
                       if isinstance(q, dict) and q["own"]},
             "access": {key: was[key] for key in ("blocked", "networks") if key in was}}
    found.update((key, {key: was[key]}) for key in ("groups", "names") if key in was)
    addresses = there.ask("GET", page_of(was["name"], "/addresses"))
    if addresses["addresses"]:
        found["addresses"] = addresses
    counter = there.ask("GET", page_of(was["name"], "/sending"))["account"]
    found["sending"] = {key: counter[key]["limit"] for key in ("hour", "day")
                        if counter[key]["own"]}
    return {page: value for page, value in found.items() if value}


def make(there: Admin, here: Admin, was: dict[str, Any], passwords: Passwords) -> None:
    """`was`: its row in the list of accounts there."""
    name = was["name"]
    row, page, settings = passwords[name], page_of(name), settings_of(there, was)
    secret = {"hash": row["hash"]} if row["hash"] else {"password": None}
    factor = row.get("second_factor")
    # An interrupted restore must not leave the password without its second factor.
    here.create_account({"name": name, **({"password": None} if factor else secret)},
                        settings.get("quota"))
    if factor:
        here.ask("PUT", page + "/second-factor", factor)
        here.ask("PUT", page, secret)
    for what, value in settings.items():
        here.ask("PUT", "%s/%s" % (page, what), value)
    for app in row["app_passwords"]:
        here.ask("POST", page + "/app-passwords", app)
    restore_forwarding(there, here, name)


def restore_forwarding(there: Admin, here: Admin, name: str) -> None:
    page = page_of(name, "/forwarding")
    was = there.ask("GET", page)
    if not was["to"]:
        return
    try:
        here.ask("PUT", page, {"to": was["to"], "keep_copy": was["keep_copy"]})
    except Trouble as e:
        say("warning: cannot restore the forwarding of %s: %s" % (name, e))
