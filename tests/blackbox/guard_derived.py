"""guard_derived.py: the rows of test_guards.py for access that derives from another account's."""
import subprocess
import uuid

import guard_logins
from guard_logins import master_password, master_token
from lib.consolec import Console
from lib.guard_site import BLOCK, ELSEWHERE, MASTER, SEND_ONLY, Row
from lib.server import ROOT


class Derived(Row):
    sender = quota = full_disk = memory = history = (
        "The row checks only how the access ends. That of the login or the route checks the rest.")


class MasterSession(Derived):
    """An open session in another account ends with the master user's own access."""

    def __init__(self, row):
        self.row, self.name, self.needs_sieve = row, "session-" + row.name, row.needs_sieve

    def is_slow(self, guard):
        return guard in ("networks", "login_scope") or self.row.credential is master_token

    def open(self, site):
        user = self.row.new_user(site)
        return user, self.row.log_in(site, user)

    def check_restriction(self, site, restriction):
        _, session = self.open(site)
        with site.restricted(MASTER, restriction):
            assert self.row.has_ended(session)

    def blocked(self, site):
        self.check_restriction(site, BLOCK)

    def networks(self, site):
        self.check_restriction(site, ELSEWHERE)

    def login_scope(self, site):
        self.check_restriction(site, SEND_ONLY)

    def reused_name(self, site):
        _, session = self.open(site)
        site.admin.delete(MASTER)
        try:
            assert self.row.has_ended(session)
        finally:
            site.admin.add(MASTER, "pw")

    def rights(self, site):
        """The master user is removed from the list."""
        user, session = self.open(site)
        with open(site.server.config) as f:
            original = f.read()
        site.reload(original.replace(MASTER, "another@hoster.example"))
        try:
            assert self.row.has_ended(session)
            assert self.row.try_login(site, user, self.row.credential(site, user)) is None
        finally:
            site.reload(original)


class MasterTicket(Derived):
    name = "ticket-of-master"
    blocked = networks = login_scope = reused_name = "A master user gets no event ticket."

    def rights(self, site):
        user = site.user()
        row = guard_logins.JmapApi("jmap.listen", "Basic", master_password)
        assert "ticket" in user.jmap.http.session()["eventSourceUrl"]
        assert "ticket" not in row.log_in(site, user).http.session()["eventSourceUrl"]


class CreatedToken(Derived):
    """The commands name the tokens that an operator has created, and revoke them on request."""

    name = "token-of-operator"
    networks = login_scope = "They restrict the operator's own logins, and take no rights away."

    def operator(self, site):
        """Returns a renamed account, a token that it has made, and one that this token has made."""
        user, port = site.user(), site.server.ports["console"]
        user.put("/role", {"role": "operator"})
        names, console = ["z" + uuid.uuid4().hex, "a" + uuid.uuid4().hex], Console(port)
        console.login(user.name)
        for name in names:
            console = Console(port).with_token(
                console.call("POST", "/tokens", {"name": name, "rights": "all"})["token"])
        site.admin.checked("POST", user.page + "/rename", {"name": "new-" + user.name})
        return user, names, console

    def check_command(self, site, verb, prefix=""):
        def run(user, *more):
            return subprocess.run(
                [ROOT + "/ops/account", verb, prefix + user.name, *more, "--admin",
                 "%s:%d" % site.address("admin")], capture_output=True, text=True,
                check=True).stderr

        spared, names, panel = self.operator(site)
        user, others, console = self.operator(site)
        said = run(spared)
        assert [name in said for name in names + others] == [True, True, False, False]
        assert "stays valid" in said and console.is_signed_in()
        run(user, "--revoke-tokens")
        assert panel.is_signed_in() and not console.is_signed_in()

    def blocked(self, site):
        self.check_command(site, "block")

    def rights(self, site):
        self.check_command(site, "secure")

    def reused_name(self, site):
        self.check_command(site, "delete")
        self.check_command(site, "set-aside", "new-")  # It takes no former name of an open account.


def rows():
    return [*(MasterSession(row) for row in guard_logins.rows()
              if row.credential in (master_password, master_token)
              and not row.mechanism.startswith("SCRAM")), MasterTicket(), CreatedToken()]
