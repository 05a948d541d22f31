"""recreating.py: gives deleted accounts and domains all their settings again. Mail follows later.

Each step can be repeated. The server marks an account or a domain until its last step
(storage/change/evaluate_restore.h), so the next run completes an interrupted one.
"""
from __future__ import annotations

from tidemark.backup import account_settings, domain_settings, folder_settings
from tidemark.backup.alias_settings import restore_aliases
from tidemark.backup.recreation import Recreation
from tidemark.backup.saved import Saved
from tidemark.backup.session import Server
from tidemark.messages import Trouble


def refuse_unfinished(saved: Saved) -> None:
    names = [name for name, row in saved.domains.items() if row["restoring"]] + [
        a.name for a in saved.selected if account_settings.unfinished_origin(a.settings["account"])]
    if names:
        raise Trouble("the backup was made during a restore of %s, and lacks its settings; "
                      "specify a time before the deletion with --at" % names[0])


def recreate(server: Server, saved: Saved) -> Recreation:
    refuse_unfinished(saved)
    r = Recreation(server, saved)
    account_settings.confirm_new_domains(r)
    for name in sorted(saved.domains, key=lambda name: bool(saved.domains[name]["alias_of"])):
        domain_settings.begin(r, name)
    for account in saved.selected:
        account_settings.begin(r, account)
    for account in r.closed:
        account_settings.restore_names(r, account)
        folder_settings.restore_folders(r, account)
    restore_aliases(r)
    folder_settings.restore_rights(r)
    # A suspended domain takes no new names, and must be suspended before its accounts open.
    for name in r.domains:
        domain_settings.finish(r, name)
    for name in saved.domains:
        domain_settings.wait_until_applied(r, name)
    for account in r.closed:
        folder_settings.restore_subscriptions(r, account)
        account_settings.finish(r, account)
    return r
