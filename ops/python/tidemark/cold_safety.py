"""cold_safety.py: what `tidemark cold` says about stores that are absent, wrong or unprotected."""
from __future__ import annotations

import time

from tidemark.admin import Admin, Json
from tidemark.backup.words import DAY_SECONDS, time_text
from tidemark.backup_coverage import is_cluster_covered
from tidemark.messages import say
from tidemark.terminal import clean


def store_faults(nodes: list[Json]) -> list[str]:
    """Returns the faults that make old mail unreadable, or soon will."""
    faults = []
    for node in nodes:
        for store in node["stores"]:
            name = "store %s on node %d" % (store["name"], node["node"])
            if store["live_packs"] and not store["configured"]:
                faults.append("%s holds mail, but is not configured; add it to the `cold` section "
                              "and reload" % name)
            if store.get("wrong"):
                faults.append("%s has the wrong identity; correct its url and reload" % name)
            if store.get("rules") == "delete":
                faults.append("store %s: %s" % (store["name"], store["rules_advice"]))
    return list(dict.fromkeys(faults))


def store_warnings(report: Json, admin: Admin) -> list[str]:
    stores = [store for node in report["nodes"] for store in node["stores"]]
    warnings = ["store %s: %s" % (store["name"], store["rules_advice"]) for store in stores
                if store.get("rules") in ("unreadable", "archive")]
    backup = report.get("backup")
    if (stores and backup is not None and time.time() - backup > DAY_SECONDS
            and not is_cluster_covered(admin)):
        warnings.append("node %d has no backup%s, and packs are unreadable without the keys that "
                        "backups contain; run `tidemark backup`, and enable tidemark-backup.timer"
                        % (report["node"], " since " + time_text(backup) if backup else ""))
    return warnings


def show_safety(report: Json, admin: Admin, more_warnings: list[str]) -> bool:
    """Returns True if no store has a fault."""
    faults = store_faults(report["nodes"])
    for warning in sorted({*store_warnings(report, admin), *more_warnings} - set(faults)):
        say("warning: " + clean(warning))
    for fault in faults:
        say("PROBLEM: " + clean(fault))
    return not faults
