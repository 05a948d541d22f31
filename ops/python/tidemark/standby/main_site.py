"""The verbs of ops/standby that need only the admin API."""
from __future__ import annotations

import os

from tidemark.admin import DEFAULT, SOCKET, Admin
from tidemark.cli.parser import Given
from tidemark.machine import Machine
from tidemark.messages import say
from tidemark.node.init import full_name
from tidemark.node.shared_sections import shared_text
from tidemark.output import REPORTED, print_result
from tidemark.standby.report import absence_text, is_healthy, summary
from tidemark.status import WRONG


def admin_of(given: Given) -> Admin:
    return Admin(given.admin, given.token)


def show_status(admin: Admin, is_quiet: bool) -> int:
    standby = admin.get("/standby")
    if not is_quiet:
        say(summary(standby))
        if absence := absence_text(standby):
            say("the standby " + absence)
    print_result(standby, REPORTED)
    return 0 if is_healthy(standby) else WRONG


def status(given: Given) -> int:
    return show_status(admin_of(given), bool(given.json))


def hosts_of(admin: Admin) -> list[str]:
    return [node["address"].rpartition(":")[0] for node in admin.get("/cluster").get("nodes", [])
            if node["state"] != "removed"] or [full_name()]


def shared_configuration(admin: Admin) -> str:
    """Only the configuration of this machine's own service is known."""
    if admin.at not in (DEFAULT, SOCKET) or os.geteuid() != 0:
        return ""
    return shared_text(Machine())


def token(given: Given) -> None:
    admin = admin_of(given)
    hosts = given.hosts or hosts_of(admin)
    made = admin.post("/standby", {"config_content": shared_configuration(admin)})
    addresses = ",".join("%s:%d" % (host, made["port"]) for host in dict.fromkeys(hosts))
    text = "%s/%s" % (addresses, made["key"])
    say("within an hour, run this command on the standby: ops/node join --standby")
    say("enter this token at the prompt: " + text)
    say("the standby must be able to connect to " + addresses)
    print_result({"tokens": [text]}, REPORTED)


def resume(given: Given) -> None:
    admin_of(given).post("/standby/resume", {"force": bool(given.force)})
    say("this site accepts changes")


def remove(given: Given) -> None:
    admin_of(given).ask("DELETE", "/standby")
    say("this site has no standby now. A former one still has its copy of the mail: stop it, and "
        "wipe its data directory")
