"""Runs ops/account, and uses accounts as their owners would."""
import json
import os
import subprocess

from lib import imapc
from lib.lmtpc import Lmtp
from lib.mails import simple_mail
from lib.server import ROOT


class Person:
    def __init__(self, server, name):
        self.server, self.name = server, name
        server.admin.add(name, "pw")

    def client(self, program=None, password="pw", name=None):
        c = imapc.Client(self.server.host, self.server.ports["imap"])
        if program:
            c.okay('ID ("name" "%s" "version" "1.6")' % program)
        c.login(name or self.name, password)
        return c

    def refused(self, password="wrong", name=None):
        c = imapc.Client(self.server.host, self.server.ports["imap"])
        r = c.cmd('LOGIN "%s" "%s"' % (name or self.name, password))
        assert r.no
        c.close()
        return r.tagged.text

    def deliver(self, count=1, mail=None):
        with Lmtp(self.server.host, self.server.ports["lmtp"]) as m:
            m.lhlo()
            return [m.deliver([self.name], mail or simple_mail(subject="mail %d" % i))[1][0].code
                    for i in range(count)]

    def ops(self, *args):
        at = "127.0.0.1:%d" % self.server.ports["admin"]
        r = subprocess.run([os.path.join(ROOT, "ops", "account"), "show", self.name, "--admin", at,
                            *args], stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
        assert r.returncode == 0, r.stderr
        return r.stdout

    def screen(self):
        """What is shown, without where lines end."""
        return " ".join(self.ops().split())

    def json(self):
        return json.loads(self.ops("--json"))

    def odd(self):
        return {one["what"]: one["text"] for one in self.json()["odd"]}


def ops_account(s, *args):
    r = subprocess.run(["ops/account", *args, "--admin", "127.0.0.1:%d" % s.ports["admin"]],
                       cwd=ROOT, capture_output=True, text=True, timeout=60)
    return json.loads(r.stdout) if r.returncode == 0 else r.stderr
