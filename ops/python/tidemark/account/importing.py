"""importing.py: ops/account import: accounts from a list; the help of ops/account shows lists.

Each line becomes one or two requests to the admin port, eight at a time.
"""
from __future__ import annotations

import concurrent.futures
import json
import os
import signal
import subprocess

from tidemark.cli.parser import Given
from tidemark.migrate import names

from tidemark.account.user_list import Access, Line, read_users
from tidemark.account_names import name_key
from tidemark.admin import Admin, NoAnswer, Refused, path_part
from tidemark.list_rules import import_summary, rules_of
from tidemark.messages import Usage, counted, say, some
from tidemark.output import print_result

AT_ONCE = 8
EVERYBODY = Access(None, [])


def bring(admin: Admin, line: Line, said: Given, closed: set[str]) -> str:
    """What became of it: "added", "changed" or "existing". `closed`: accounts that are here, and
    not open to everybody. None is open for a moment that shall not be."""
    path = "/accounts/" + path_part(line.name)
    secret: dict[str, str | None] = {"password": None} if line.hash is None else {"hash": line.hash}
    done = "added"
    limited = line.access != EVERYBODY
    has_quota = False
    access = {key: value for key, value in line.access._asdict().items() if value}
    try:
        has_quota = admin.create_account({"name": line.name, **secret, **access}, line.quota.limits)
    except Refused as e:
        if e.status != 409 or "exists" not in str(e):
            raise
        if not said.update:
            return "existing"
        done = "changed"
    if done == "changed" and (limited or (line.stated and name_key(line.name) in closed)):
        admin.ask("PUT", path + "/access", {key: getattr(line.access, key) for key in line.stated})
    if done == "changed" and not line.keeps_password():
        admin.ask("PUT", path, secret)
    if line.quota.limits and not has_quota:
        try:
            admin.ask("PUT", path + "/quota", line.quota.limits)
        except Refused as e:
            raise Refused(e.status, "the account exists, but its quota could not be set: %s"
                                    % e) from e
    return done


def preview(line: Line, exists: bool, update: bool) -> str:
    """Reports and returns what bring() would do."""
    if exists and not update:
        say("line %d, %s: would stay as it is" % (line.number, line.name))
        return "existing"
    facts = ["with its present password" if exists and line.keeps_password() else
             "without a password" if line.hash is None else "with a password",
             "with its present status" if exists and "blocked" not in line.stated else
             "active" if line.access.blocked is None else "blocked",
             *("only from " + network for network in line.access.networks),
             *("%s limit %s" % limit for limit in line.quota.limits.items())]
    done = "changed" if exists else "added"
    say("line %d, %s: would be %s: %s" % (line.number, line.name, done, ", ".join(facts)))
    return done


def closed_accounts(admin: Admin) -> set[str]:
    return {name_key(a["name"]) for a in admin.get("/accounts")["accounts"]
            if "blocked" in a or "networks" in a}


def advise_disabled(admin: Admin, lines: list[Line]) -> None:
    """Reads the result from the server, because existing accounts change only with --update."""
    disabled = {name_key(line.name) for line in lines if line.is_disabled}
    here = [a for a in (admin.get("/accounts")["accounts"] if disabled else ())
            if name_key(a["name"]) in disabled]
    if blocked := [a["name"] for a in here if "blocked" in a]:
        say("%s blocked because of the status in the list (use tidemark account unblock to allow "
            "logins): %s" % (counted(len(blocked), "account is", "accounts are"), some(blocked)))
    if still_open := [a["name"] for a in here if "blocked" not in a]:
        say("warning: %s disabled in the list, but not blocked in Tidemark; use --update or "
            "tidemark account block: %s" % (counted(len(still_open), "account is", "accounts are"),
                                            some(still_open)))


def advise(lines: list[Line], count: dict[str, int], update: bool) -> None:
    """What a list cannot say here, and what to do."""
    if count["existing"] and not update:
        say("%s; use --update to apply the values from the list" % counted(
            count["existing"], "account already existed and keeps its password and quota",
            "accounts already existed and keep their passwords and quotas"))
    blocked = [line.name for line in lines if line.access.blocked is not None
               and not line.is_disabled]
    if blocked:
        say("%s blocked because of nologin in the list (use tidemark account unblock to allow "
            "logins): %s" % (counted(len(blocked), "account is", "accounts are"), some(blocked)))
    uncounted = [line.name for line in lines if line.quota.uncounted]
    if uncounted:
        say("%s had folders that were exempt from the quota (quota_rule=..:ignore). In "
            "Tidemark all folders count toward the quota, so check these accounts with tidemark "
            "account quota: %s" % (counted(len(uncounted), "account", "accounts"), some(uncounted)))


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


def bring_all(admin: Admin, said: Given) -> int:
    signal.signal(signal.SIGINT, signal.SIG_DFL)  # Ctrl-C waits for no thread
    if said.name != "-" and not os.access(said.name, os.R_OK):
        raise Usage("cannot read the file %s" % said.name)
    lines, faults, skipped = read_users(said.name, said.scheme, rules_of(said))
    if skipped:
        say("skipped %s: %s" % (counted(len(skipped), "system user or user who cannot log in",
                                        "system users or users who cannot log in"), some(skipped)))
    for fault in faults:
        say(fault)
    count = {"added": 0, "changed": 0, "existing": 0, "failed": len(faults)}
    if said.dry_run:
        existing = {name_key(a["name"]) for a in admin.get("/accounts")["accounts"]}
        for line in lines:
            count[preview(line, name_key(line.name) in existing, said.update)] += 1
        print_result(json.dumps({**count, "dry_run": True}),
                     import_summary("Accounts", count, True))
        return 1 if faults else 0
    new = ""
    closed = closed_accounts(admin) if said.update else set()
    with concurrent.futures.ThreadPoolExecutor(AT_ONCE) as pool:
        jobs = [(line, pool.submit(bring, admin, line, said, closed)) for line in lines]
        for line, job in jobs:
            try:
                count[job.result()] += 1
                new = line.name if job.result() == "added" else new
            except NoAnswer:
                pool.shutdown(cancel_futures=True)
                raise
            except Refused as e:
                count["failed"] += 1
                say("line %d, %s: %s" % (line.number, line.name, e))
    advise(lines, count, said.update)
    advise_disabled(admin, lines)
    if new:
        advise_names(admin, new)
    print_result(json.dumps(count), import_summary("Accounts", count, False))
    return 1 if count["failed"] else 0
