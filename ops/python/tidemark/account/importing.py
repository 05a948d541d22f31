"""importing.py: ops/account import: accounts from a list; the help of ops/account shows lists.

Each line becomes one or two requests to the admin port, eight at a time.
"""
from __future__ import annotations

import concurrent.futures
import json
import os
import pwd
import re
import signal
import subprocess
from typing import NamedTuple, Optional

from tidemark.migrate import names
from tidemark.migrate.quota_rules import Quota, quota_of

from tidemark.account.said import Said
from tidemark.admin import Admin, NoAnswer, Refused, path_part
from tidemark.messages import Trouble, Usage, say

AT_ONCE = 8
MEANS_NOTHING = ("", "x", "*", "!", "!!", "!*", "NULL", r"\N")  # where a hash would stand
SHADOW = re.compile(r"[^:]+:[^:]*(:-?\d*){7}$")
PASSWD = re.compile(r"[^:]+:[^:]*:(\d+):\d+:[^:]*:/[^:]*:/[^:]*$")  # with a shell
PEOPLE_FROM = 1000  # as in /etc/login.defs
NOBODY = 65534
NAMES_TOLD = 10
BLOCKED = "This account is blocked"


class Access(NamedTuple):
    """Who may log in, as the admin port takes it."""
    blocked: Optional[str]  # why, if it is
    networks: list[str]            # from where; none: from everywhere


EVERYBODY = Access(None, [])


class Line(NamedTuple):
    name: str
    password: Optional[str]  # as it stands there; None: there is none
    quota: Quota
    may_log_in: bool
    access: Access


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
    except KeyError:
        return True


def may_log_in(text: str, name: str, password: str) -> bool:
    """The files of a system also name who is no person, or has no password. Others mean all whom
    they name, and another server may check their passwords."""
    if SHADOW.match(text):  # a locked hash has a "!" before it
        return password not in MEANS_NOTHING and password[0] not in "!*" and is_person_here(name)
    passwd = PASSWD.match(text)
    return passwd is None or password not in MEANS_NOTHING or is_person(int(passwd.group(1)))


def parse(text: str) -> Optional[Line]:
    """NAME:HASH[:UID:GID:GECOS:HOME:SHELL:EXTRA], NAME<tab>HASH, or NAME alone."""
    text = text.strip("\r\n\ufeff ")
    if not text or text.startswith("#"):
        return None
    if "\t" in text:
        name, password, *rest = text.split("\t")
    else:
        name, password, *rest = (text + ":").split(":", 7)
    name, password = name.strip(), password.strip()
    return Line(name, None if password in MEANS_NOTHING else password,
                quota_of(rest[-1] if rest else ""), may_log_in(text, name, password),
                access_of(rest[-1][:-1] if len(rest) == 6 else ""))


def secret_of(line: Line, scheme: str) -> dict[str, Optional[str]]:
    if line.password is None:
        return {"password": None}
    if scheme and not line.password.startswith("{"):
        return {"hash": "{%s}%s" % (scheme, line.password)}
    return {"hash": line.password}


def bring(admin: Admin, line: Line, said: Said, closed: set[str]) -> str:
    """What became of it: "added", "changed" or "existing". `closed`: accounts that are here, and
    not open to everybody. None is open for a moment that shall not be."""
    path = "/accounts/" + path_part(line.name)
    secret = secret_of(line, said.scheme)
    done = "added"
    limited = line.access != EVERYBODY
    try:
        admin.post("/accounts", {"name": line.name, **({"password": None} if limited else secret)})
    except Refused as e:
        if e.status != 409 or "exists" not in str(e):
            raise
        if not said.update:
            return "existing"
        done = "changed"
    if limited or (done == "changed" and line.name.lower() in closed):
        admin.ask("PUT", path + "/access", line.access._asdict())
    if limited or done == "changed":
        admin.ask("PUT", path, secret)
    if line.quota.limits:
        try:
            admin.ask("PUT", path + "/quota", line.quota.limits)
        except Refused as e:
            raise Refused(e.status, "the account exists, but its quota could not be set: %s"
                                    % e) from e
    return done


def read(path: str) -> list[tuple[int, Optional[Line]]]:
    with open(0 if path == "-" else path, "rb") as f:
        text = f.read()
    try:
        lines = text.decode("utf-8-sig").splitlines()
    except UnicodeDecodeError as e:
        raise Trouble("%s: line %d is not valid UTF-8" % (
            path, text.count(b"\n", 0, e.start) + 1)) from e
    return [(number, parse(one)) for number, one in enumerate(lines, 1)]


def some(people: list[str]) -> str:
    return ", ".join(people[:NAMES_TOLD]) + (", .." if len(people) > NAMES_TOLD else "")


def people(lines: list[tuple[int, Optional[Line]]]) -> list[tuple[int, Line]]:
    """Those who get an account here; says how many do not."""
    out = [line.name for _, line in lines if line is not None and not line.may_log_in]
    if out:
        say("skipped %d system users or users who cannot log in: %s" % (len(out), some(out)))
    return [(number, line) for number, line in lines if line is not None and line.may_log_in]


def closed_accounts(admin: Admin) -> set[str]:
    return {a["name"] for a in admin.get("/accounts")["accounts"]
            if "blocked" in a or "networks" in a}


def advise(lines: list[Line], count: dict[str, int], update: bool) -> None:
    """What a list cannot say here, and what to do."""
    if count["existing"] and not update:
        say("%d accounts already existed and keep their passwords and quotas; use --update to "
            "apply the values from the list" % count["existing"])
    blocked = [line.name for line in lines if line.access.blocked is not None]
    if blocked:
        say("%d accounts are blocked because they have nologin set in the list (use tidemark "
            "account unblock to allow logins): %s" % (len(blocked), some(blocked)))
    uncounted = [line.name for line in lines if line.quota.uncounted]
    if uncounted:
        say("%d accounts had folders that were exempt from the quota (quota_rule=..:ignore). In "
            "Tidemark all folders count toward the quota, so check these accounts with tidemark "
            "account quota: %s" % (len(uncounted), some(uncounted)))


def advise_names(admin: Admin, account: str) -> None:
    """The Dovecot of this machine may have a prefix, as those of most control panels."""
    try:
        said = subprocess.run(["doveconf", "-h", "namespace/inbox/prefix",
                               "namespace/inbox/separator"], check=False, stdout=subprocess.PIPE,
                              stderr=subprocess.DEVNULL, text=True).stdout.splitlines()
    except OSError:
        return  # there is none
    style = names.STYLES.get((said[1], said[0])) if len(said) == 2 and said[0] else None
    if style is None:
        return
    here = admin.get("/accounts/%s/names" % path_part(account))
    if (here["names"], here["own"]) != (style, False):
        say("the Dovecot on this machine uses folder names such as %s. tidemark import keeps this "
            "naming style for each account that it copies; for all other accounts, set accounts: "
            "{names: %s} in tidemarkd.yaml"
            % (names.example(style), style))


def bring_all(admin: Admin, said: Said) -> int:
    signal.signal(signal.SIGINT, signal.SIG_DFL)  # Ctrl-C waits for no thread
    if said.name != "-" and not os.access(said.name, os.R_OK):
        raise Usage("cannot read the file %s" % said.name)
    count = {"added": 0, "changed": 0, "existing": 0, "failed": 0}
    new = ""
    closed = closed_accounts(admin) if said.update else set()
    with concurrent.futures.ThreadPoolExecutor(AT_ONCE) as pool:
        jobs = [(number, line, pool.submit(bring, admin, line, said, closed))
                for number, line in people(read(said.name))]
        for number, line, job in jobs:
            try:
                count[job.result()] += 1
                new = line.name if job.result() == "added" else new
            except NoAnswer:
                pool.shutdown(cancel_futures=True)
                raise
            except Refused as e:
                count["failed"] += 1
                say("line %d, %s: %s" % (number, line.name or "(no name)", e))
    advise([line for _, line, _ in jobs], count, said.update)
    if new:
        advise_names(admin, new)
    print(json.dumps(count))
    return 1 if count["failed"] else 0
