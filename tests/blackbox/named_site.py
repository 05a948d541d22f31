"""named_site.py: what the tests of aliases and of renaming share."""
import contextlib
import itertools
import json
import os
import subprocess

from lib import imapc
from lib.guard_site import Site
from lib.lmtpc import Lmtp
from lib.mails import simple_mail
from lib.server import ROOT, Admin

NUMBERS = itertools.count()


class NamedSite(Site):
    lmtp_domains = ""  # every domain may then fall back to names without a domain

    def domain(self, **settings):
        """Adds a domain of its own for one test."""
        name = "d%d.example" % next(NUMBERS)
        self.admin.checked("POST", "/domains", {"name": name, **settings})
        return name

    def add(self, *names):
        for name in names:
            self.admin.add(name, "pw")
        return names

    def alias(self, name, *targets):
        return self.admin.checked("POST", "/aliases", {"name": name, "targets": targets})

    def rename(self, old, new, release=False):
        self.admin.checked("POST", "/accounts/%s/rename" % old, {"name": new})
        if release:
            self.admin.checked("DELETE", "/former-names/" + old)

    def status(self, method, path, body=None):
        return self.admin.request(method, path, body)[0]

    def as_domain(self, domain):
        """Returns an admin client with a token of the domain."""
        path = self.server.path(domain + ".token")
        with open(path, "w") as f:
            f.write(self.admin.checked("POST", "/tokens", {
                "name": domain, "rights": "domain:" + domain})["token"])
        return Admin(*self.address("admin"), token=path)

    def send(self, *recipients):
        """Returns the codes of the RCPT replies, and of the replies after the message."""
        with Lmtp(*self.address("lmtp")) as m:
            m.lhlo()
            replies = m.deliver(recipients, simple_mail(to=recipients[0]))
        accepted = [r.code for r in replies[0]]
        return accepted, [r.code for r in replies[1]] if 250 in accepted else []

    def count(self, *names):
        return [self.admin.checked("GET", "/accounts/%s/quota" % name)["messages"]["used"]
                for name in names]

    def login(self, name):
        c = self.keep(imapc.Client(*self.address("imap")))
        c.login(name, "pw")
        return c

    def can_log_in(self, name):
        with imapc.Client(*self.address("imap")) as c:
            return c.cmd("LOGIN %s pw" % name).status == "OK"

    def tool(self, *words, code=0):
        """Returns the JSON result and stderr."""
        done = subprocess.run([os.path.join(ROOT, "ops", words[0]), *words[1:], "--admin",
                               "%s:%d" % self.address("admin")], text=True, capture_output=True)
        assert done.returncode == code, done.stderr
        return json.loads(done.stdout or "null"), done.stderr


def running():
    with contextlib.closing(NamedSite()) as site:
        yield site
