"""Runs ops/trace, and delivers the mail that it reports on."""
import json
import os
import subprocess

from lib import imapc
from lib.lmtpc import Lmtp
from lib.server import ROOT


def trace(server, *args):
    """(exit code, what it prints)"""
    p = subprocess.run([os.path.join(ROOT, "ops", "trace"), *args, "--admin",
                        "127.0.0.1:%d" % server.ports["admin"]], capture_output=True, text=True,
                       timeout=60)
    return p.returncode, p.stdout + p.stderr


def mails(server, *args):
    code, text = trace(server, *args, "--json")
    assert code == 0, text
    return json.loads(text)["mails"]


def deliver(server, to, mail, sender="ann@example.org"):
    with Lmtp(server.host, server.ports["lmtp"]) as m:
        m.lhlo()
        return m.deliver([to], mail, sender)[1]


def program(server, account, name):
    """A session of a program that says its name."""
    c = imapc.Client(server.host, server.ports["imap"])
    c.login(account, "pw")
    c.okay('ID ("name" "%s" "version" "2")' % name)
    return c


def steps(mail):
    return [(s["what"], s.get("folder"), s.get("to"), s.get("who", {}).get("program"))
            for s in mail["steps"]]
