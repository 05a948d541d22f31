"""guard_mta.py: the rows of test_guards.py for the MTA's services and the setup of clients."""
import http.client

from guard_logins import (BOUND_TO_ACCOUNT, SASL_CREDENTIALS, application_password, import_secret,
                          password, sasl_exchange)
from lib.client_setup import AUTODISCOVER_PATHS, autodiscover, outlook_request
from lib.guard_site import BLOCK, ELSEWHERE, MASTER, NO_SEND, OTHER_CUSTOMER, SEND_ONLY, Row, Site
from lib.mtac import Lookup, Policy, Sasl
from lib.waiting import wait_until

BOUNDED = "A connection has one request at a time, of at most 24 KiB."
READS_ONLY = "The service changes no account."


class Submission(Row):
    rights = "The answer is only the name of the account that has logged in."
    sender = "The policy service checks the sender; see its row."
    quota = history = READS_ONLY
    memory = BOUNDED

    def __init__(self, mechanism, credential):
        self.mechanism, self.credential = mechanism, credential
        self.name = "mta.sasl-%s-%s" % (mechanism, credential.__name__)
        self.covers = ["listener mta.sasl", "mechanism " + mechanism]

    def is_slow(self, guard):
        return ((self.mechanism, self.credential) != ("PLAIN", password) and
                (guard, self.credential) != ("login_scope", application_password))

    def logs_in(self, site, login, address="127.0.0.1"):
        with Sasl(site.server.ports["sasl"]) as c:
            reply = c.authenticate(self.mechanism, *sasl_exchange(self.mechanism, login, None),
                                   address)
        assert reply[0] in ("OK", "FAIL")
        return reply[0] == "OK"

    def blocked(self, site):
        login = self.credential(site, site.user())
        assert self.logs_in(site, login)
        with site.restricted(login.holder, BLOCK):
            assert not self.logs_in(site, login)

    def networks(self, site):
        login = self.credential(site, site.user())
        with site.restricted(login.holder, ELSEWHERE):
            assert not self.logs_in(site, login)
            assert self.logs_in(site, login, "192.0.2.1")

    def login_scope(self, site):
        user = site.user()
        login = self.credential(site, user)
        for scope in SEND_ONLY, NO_SEND:
            for name in {login.holder, user.name}:
                with site.restricted(name, scope):
                    assert self.logs_in(site, login) == (scope is SEND_ONLY)
            if self.credential is application_password:
                limited = self.credential(site, user, **scope)
                assert self.logs_in(site, limited) == (scope is SEND_ONLY)

    def reused_name(self, site):
        user = site.user()
        login = self.credential(site, user)
        user.recreate()
        assert self.logs_in(site, login) == (self.credential not in BOUND_TO_ACCOUNT)

    def full_disk(self, site):
        login = self.credential(site, site.user())
        yield
        assert self.logs_in(site, login)


class SubmissionWithImportSecret(Submission):
    blocked = networks = login_scope = reused_name = full_disk = (
        "The secret never logs in; see the guard rights.")

    def rights(self, site):
        assert not self.logs_in(site, import_secret(site, site.user()))


class MtaQuery(Row):
    networks = "The restriction applies to logins, and the MTA is not a user."
    rights = "Only the MTA may connect, which test_mta.py checks."
    memory = BOUNDED

    def __init__(self):
        self.covers = ["listener " + self.name]


class Lookups(MtaQuery):
    name = "mta.lookup"
    quota = login_scope = "The policy service checks this; see its row."
    history = READS_ONLY

    def get(self, site, table, key):
        with Lookup(site.server.ports["lookup"]) as c:
            return c.get(table, key)

    def blocked(self, site):
        """A blocked account still receives mail."""
        user = site.user()
        with site.restricted(user.name, BLOCK):
            assert self.get(site, "mailboxes", user.name) == "OK " + user.name

    def reused_name(self, site):
        user = site.user()
        assert self.get(site, "senders", user.name) == "OK " + user.name
        site.admin.delete(user.name)
        for table in "senders", "mailboxes":
            assert self.get(site, table, user.name) == "NOTFOUND "

    def sender(self, site):
        assert self.get(site, "senders", OTHER_CUSTOMER) == "OK " + OTHER_CUSTOMER

    def full_disk(self, site):
        user = site.user()
        yield
        assert self.get(site, "mailboxes", user.name) == "OK " + user.name


class Policies(MtaQuery):
    name = "mta.policy"

    def connect(self, site):
        return site.keep(Policy(site.server.ports["policy"]))

    def blocked(self, site):
        """The SMTP session may have started before the block."""
        user = site.user()
        with site.restricted(user.name, BLOCK):
            for sender in user.name, "":
                assert not self.connect(site).may_send(user.name, sender)

    def login_scope(self, site):
        """Another server may have checked the password."""
        user, c = site.user(), self.connect(site)
        user.put("/access", SEND_ONLY)
        assert c.may_send(user.name, user.name)
        user.put("/access", NO_SEND)
        assert c.check(policy_context="sender", sasl_username=user.name,
                       sender=user.name).startswith("550 5.7.1 ")

    def reused_name(self, site):
        user = site.user()
        user.put("/addresses", {"addresses": ["info@assigned.example"]})
        assert self.connect(site).may_send(user.name, "info@assigned.example")
        user.recreate()
        assert not self.connect(site).may_send(user.name, "info@assigned.example")

    def sender(self, site):
        user, c = site.user(), self.connect(site)
        assert c.may_send(user.name, user.name)
        assert not c.may_send(user.name, OTHER_CUSTOMER) and not c.may_send(MASTER, user.name)

    def quota(self, site):
        user = site.user(messages=1)
        user.exhaust_quota()
        assert self.connect(site).check(recipient=user.name).startswith("550 5.2.2 ")

    def history(self, site):
        user = site.user(messages=1)
        user.exhaust_quota()
        self.connect(site).check(recipient=user.name, sender="visitor@example.com")
        wait_until(lambda: "refused: the account is over quota" in str(user.get("/history")))

    def full_disk(self, site):
        """LMTP defers the message, so it waits in the MTA's queue."""
        user = site.user()
        yield
        assert self.connect(site).check(recipient=user.name) == "DUNNO"


class Autoconfig(Row):
    name = "autoconfig"
    paths = "/mail/config-v1.1.xml", "/.well-known/autoconfig/mail/config-v1.1.xml"
    covers = ["endpoint " + path for path in paths]
    blocked = networks = reused_name = sender = quota = full_disk = memory = history = (
        "The file is public and small, and no account is read.")
    login_scope = networks

    def rights(self, site):
        """The file does not reveal which accounts exist."""
        c = site.keep(http.client.HTTPConnection(*site.address("jmap"), timeout=120))
        files = set()
        for path in self.paths:
            for address in site.user().name, "nobody@unknown.example":
                c.request("GET", path + "?emailaddress=" + address)
                files.add(c.getresponse().read())
        assert len(files) == 1 and b"clientConfig" in files.pop()


class Autodiscover(Autoconfig):
    name = "autodiscover"
    covers = ["endpoint " + path for path in AUTODISCOVER_PATHS]
    memory = "A request has at most 4 KiB, as test_client_setup.py checks."

    def rights(self, site: Site) -> None:
        """The answers differ only in the address that they repeat."""
        blocked = site.user()
        blocked.put("/access", BLOCK)
        answers = {autodiscover(site.address("jmap"), outlook_request(address), path)[1]
                   .replace(address.encode(), b"") for path in AUTODISCOVER_PATHS
                   for address in (site.user().name, blocked.name, "nobody@unknown.example")}
        assert len(answers) == 1 and b"IMAP" in answers.pop()


def rows():
    """TLS ends at the MTA, so Tidemark has no channel binding and no client certificate."""
    return [*((SubmissionWithImportSecret if credential is import_secret else Submission)(
        mechanism, credential) for mechanism, credential in SASL_CREDENTIALS
        if mechanism not in ("EXTERNAL", "SCRAM-SHA-256-PLUS")),
        Lookups(), Policies(), Autoconfig(), Autodiscover()]
