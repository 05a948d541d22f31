"""Employees, whose accounts come from the site's LDAP directory and follow their entries."""
import itertools
from types import SimpleNamespace

import sessions
from audits import eventually
from lib.imapc import quote
from lib.slapd import user_dn
from tally import require

EMPLOYEES = 3


class Employee:
    """A delivery with an unknown outcome may or may not have been stored. Thread: any."""

    def __init__(self, uid, name):
        self.uid, self.name, self.password = uid, name, "secret-of-" + uid
        self.app_password = self.uidvalidity = None
        self.numbers, self.accepted = itertools.count(1), set()

    def receive(self, server):
        subject = b"%s-%d" % (self.uid.encode(), next(self.numbers))
        with sessions.lmtp(server) as c:
            answers = c.deliver([self.name], b"Subject: %s\r\n\r\nHello\r\n" % subject)
            assert [reply.code for reply in answers[1]] == [250], answers
        self.accepted.add(subject)

    def visit(self, server):
        """Receives a message, and logs in with the directory's password."""
        self.receive(server)
        uidvalidity = self.check_inbox(server, self.password)
        self.uidvalidity = self.uidvalidity or uidvalidity
        require(uidvalidity == self.uidvalidity, "%s has a new UIDVALIDITY", self.name)

    def check_inbox(self, server, password):
        """Returns its UIDVALIDITY."""
        expected = self.accepted.copy()
        with sessions.imap(server, SimpleNamespace(name=self.name, password=password)) as c:
            uidvalidity = c.okay("STATUS INBOX (UIDVALIDITY)").one("STATUS").values[1][1]
            c.okay("EXAMINE INBOX")
            found = [items["ENVELOPE"][1] for items in
                     c.okay("UID FETCH 1:* ENVELOPE").by_uid().values()]
        require(expected <= set(found) and len(set(found)) == len(found) and
                all(subject.startswith(self.uid.encode() + b"-") for subject in found),
                "%s has %s instead of %s", self.name, found, sorted(expected))
        return uidvalidity

    def is_refused(self, server):
        with sessions.connect_imap(server) as c:
            return c.cmd("LOGIN %s %s" % (quote(self.name), self.app_password)).code == \
                "CONTACTADMIN"


class Staff:
    """Clients may visit the employees. All else happens in a pause."""

    def __init__(self, site, rng):
        self.site, self.slapd, self.rng = site, site.slapd, rng
        self.numbers, self.employees = itertools.count(1), []
        self.leaver = None  # whose entry is deleted, and whose address is not reused yet
        self.reused = set()  # addresses, of which a node may warn until the account is set aside

    def node(self):
        return self.rng.choice(self.site.nodes())

    def accounts(self):
        return {account["name"]: account for account in self.node().admin.list()}

    def new_address(self):
        return "staff%d@example.org" % next(self.numbers)

    def add_entry(self, name):
        employee = Employee("employee%d" % next(self.numbers), name)
        self.slapd.add_user(employee.uid, mail=name, userPassword=employee.password)
        return employee

    def welcome(self, employee):
        employee.visit(self.node())
        employee.app_password = self.node().admin.checked(
            "POST", "/accounts/%s/app-passwords" % employee.name, {"name": "phone"})["password"]
        self.employees.append(employee)

    def set_up(self):
        for _ in range(EMPLOYEES):
            self.welcome(self.add_entry(self.new_address()))

    def check(self, server):
        """Uses application passwords, because the copies of the site have no directory."""
        for employee in self.employees:
            employee.check_inbox(server, employee.app_password)
        require(not self.leaver or self.leaver.is_refused(server), "the leaver is not refused")

    def change(self):
        """The last leaver gets a successor, one employee a new address, and one leaves."""
        if self.leaver:
            self.reused.add(self.leaver.name)
            successor = self.add_entry(self.leaver.name)
            self.site.command(self.node(), "account", "set-aside", successor.name)
            self.welcome(successor)
        self.rename(self.rng.choice(self.employees))
        self.leaver = self.employees.pop(self.rng.randrange(len(self.employees)))
        self.slapd.change(user_dn(self.leaver.uid), "delete")
        eventually(lambda: "departed" not in self.accounts()[self.leaver.name] and "no departure")

    def rename(self, employee):
        employee.name = self.new_address()
        self.slapd.replace(user_dn(employee.uid), "mail", employee.name)
        employee.receive(self.node())
        eventually(lambda: employee.name not in self.accounts() and "no rename")
        employee.visit(self.node())  # The rename would have ended an earlier session.
