"""domain_settings.py: adds a deleted domain again, with its keys and settings."""
from __future__ import annotations

import time

from tidemark.admin import Refused
from tidemark.backup.recreation import Recreation, domain_page
from tidemark.backup.saved import domain_of
from tidemark.backup.single_settings import sending_limits
from tidemark.messages import Trouble, say
from tidemark.migrate.admin import page_of

APPLY_SECONDS = 600
CERTIFICATE = "-----BEGIN CERTIFICATE-----"


def begin(r: Recreation, name: str) -> None:
    row = r.saved.domains[name]
    now = r.find(domain_page(name))
    if now and now["state"] == "deleting":
        raise Trouble("the domain %s is still being deleted; try again later" % name)
    if now and now["created"] != row["created"]:
        raise Trouble("the domain %s was added again after the backup. If it belongs to the same "
                      "customer, restore its accounts by name. Otherwise, its new owner could read "
                      "their mail, so restore the backup to a separate server with --to" % name)
    if now and not now.get("restoring"):
        say("the domain %s exists, and keeps its current settings" % name)
        return
    if row["alias_of"] and r.is_domain_lost(row["alias_of"]):
        r.omit("%s as an alias of %s" % (name, row["alias_of"]), "that domain was deleted")
        row["alias_of"] = ""
    if not now:
        try:
            r.admin.post(domain_page(name, "/settings"), {"content": row})
        except Refused as e:
            raise Trouble("cannot restore the domain %s: %s" % (
                name, "the server is too old" if e.status == 404 else e)) from e
    r.domains.append(name)


def restore_keys(r: Recreation, name: str) -> None:
    for _, keys in r.saved.below("keys/%s/" % name, "dkim"):
        r.admin.ask("PUT", domain_page(name, "/dkim"), {"content": keys})
    for host, row in r.saved.below("keys/%s/tls/" % name, "certificate"):
        key, _, chain = row["pem"].partition(CERTIFICATE)
        with r.trying("the certificate for " + host):
            r.admin.post(domain_page(name, "/certificates"),
                         {"key": key, "certificate": CERTIFICATE + chain})


def restore_outsiders(r: Recreation, name: str) -> None:
    """The deletion has also taken the domain's addresses from accounts of other domains."""
    for account in r.saved.accounts.values():
        if account.settings:
            continue
        for former in account.former_names:
            if domain_of(former) == name:
                r.omit("the former name %s of %s" % (former, account.name), "add an alias instead")
        addresses = [a for a in account.addresses if domain_of(a) == name]
        if addresses and r.name_now(account):
            page = page_of(account.name, "/addresses")
            with r.trying("the sender addresses of " + account.name):
                r.admin.ask("PUT", page, {"addresses": list(dict.fromkeys(
                    r.admin.get(page)["addresses"] + addresses))})


def restore_domain_aliases(r: Recreation, name: str) -> None:
    """The deletion has turned its domain aliases into ordinary domains."""
    for other, row in r.saved.below("domain/", "domain"):
        if row["alias_of"] != name or other in r.domains:
            continue
        what, now = "%s as an alias of %s" % (other, name), r.find(domain_page(other))
        if not now or now["created"] != row["created"]:
            r.omit(what, other + " was deleted")
        elif now["alias_of"] not in (None, name):
            r.omit(what, "it is an alias of %s now" % now["alias_of"])
        else:
            with r.trying(what):
                r.admin.ask("PUT", domain_page(other), {"alias_of": name})


def finish(r: Recreation, name: str) -> None:
    restore_outsiders(r, name)
    restore_domain_aliases(r, name)
    restore_keys(r, name)  # A certificate may have names of the domain aliases.
    if limits := sending_limits(r.saved.rows.get("sent/" + name, {}).get("send_counter", "")):
        r.admin.ask("PUT", domain_page(name, "/sending"), limits)
    for token, row in r.saved.below("token/", "token"):
        if row["domain"] == name:
            r.omit("the token " + token, "the deletion of %s has revoked it" % name)
    r.admin.ask("PUT", domain_page(name, "/settings"), {"content": r.saved.domains[name]})
    say("recreated the domain %s with its keys and settings" % name)


def wait_until_applied(r: Recreation, name: str) -> None:
    deadline = time.monotonic() + APPLY_SECONDS
    while r.admin.get(domain_page(name))["busy"]:
        if time.monotonic() > deadline:
            raise Trouble("the settings of %s have not reached all its accounts; run the same "
                          "command again to continue" % name)
        time.sleep(0.2)
