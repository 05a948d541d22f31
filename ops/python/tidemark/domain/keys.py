"""keys.py: the verbs of ops/domain for DKIM keys and TLS certificates."""
from __future__ import annotations

import re
import subprocess
import time

from tidemark.admin import Admin, Json, Refused, path_part
from tidemark.domain.verbs import Command
from tidemark.messages import Trouble, Usage, say
from tidemark.mta.dns import zone_lines
from tidemark.output import print_result
from tidemark.terminal import Terminal
from tidemark.text_files import read_text

FILE_MAX_BYTES = 1024 * 1024
STATES = {"active": "signs outgoing mail",
          "next": "publish this record, and pass --activate once it is visible",
          "retired": "keep this record for a week after the activation"}


def day(seconds: int) -> str:
    return time.strftime("%Y-%m-%d", time.gmtime(seconds))


def dkim_lines(_: Terminal, answer: Json) -> list[str]:
    lines = []
    for key in answer["keys"]:
        lines.append("; %s, created %s: %s" % (key["state"], day(key["created"]),
                                               STATES[key["state"]]))
        lines += zone_lines([key["record"]])
    return lines or ["no DKIM keys; set mta.keys in the server's configuration"]


def dkim(c: Command) -> None:
    if c.given.rotate and c.given.activate:
        raise Usage("pass --rotate first, and --activate once the new record is published")
    if c.given.rotate or c.given.activate:
        step = "rotate" if c.given.rotate else "activate"
        print_result(c.admin.ask("POST", c.page + "/dkim/" + step, {}), dkim_lines)
    else:
        print_result(c.admin.get(c.page + "/dkim"), dkim_lines)


def certificate_lines(terminal: Terminal, answer: Json) -> list[str]:
    rows = [[one["name"], day(one["expires"]), ", ".join(one["names"][1:])]
            for one in answer.get("certificates", [answer])]
    return terminal.table(["name", "expires", "other names"], rows) if rows else ["no certificates"]


def list_certificates(c: Command) -> None:
    print_result(c.admin.get(c.page + "/certificates"), certificate_lines)


def pem_blocks(path: str, kind: str) -> str:
    """Returns only the blocks of one kind, because a file may have both, and comments."""
    text = read_text(path, "replace", FILE_MAX_BYTES)
    blocks = re.findall(r"-----BEGIN [A-Z ]*%s-----.*?-----END [A-Z ]*-----" % kind, text, re.S)
    if not blocks:
        raise Trouble("%s has no %s in PEM format" % (path, kind.lower()))
    return "\n".join(blocks) + "\n"


def domain_of_certificate(admin: Admin, pem: str) -> str:
    """Returns the closest added domain of the certificate's first name, or an empty string."""
    shown = subprocess.run(["openssl", "x509", "-noout", "-ext", "subjectAltName"], input=pem,
                           capture_output=True, text=True, errors="replace", check=False).stdout
    first = re.search(r"DNS:(?:\*\.)?([\w.-]+)", shown)
    name = first.group(1) if first else ""
    while name:
        try:
            return str(admin.get("/domains/" + path_part(name))["name"])
        except Refused as e:
            if e.status not in (403, 404):  # A domain token gets 403 for other names.
                raise
        name = name.partition(".")[2]
    return ""


def upload_certificate(c: Command) -> None:
    body = {"certificate": pem_blocks(c.given.certificate, "CERTIFICATE"),
            "key": pem_blocks(c.given.key, "PRIVATE KEY")}
    name = c.name or domain_of_certificate(c.admin, body["certificate"])
    if name:
        answer = c.admin.ask("POST", "/domains/%s/certificates" % path_part(name), body)
        for warning in answer.get("warnings", []):
            say("warning: " + warning)
        print_result(answer, certificate_lines)
    elif c.given.if_hosted:
        print_result({"done": "skipped"}, "Skipped the certificate, because no domain matches it.")
    else:
        raise Trouble("%s is not for a host name in a domain that has been added" %
                      c.given.certificate)


def delete_certificate(c: Command) -> None:
    c.admin.text("DELETE", c.page + "/certificates/" + path_part(c.given.host.lower()))
    print_result({"name": c.given.host, "done": "deleted"},
                 "Deleted the certificate of %s." % c.given.host)
