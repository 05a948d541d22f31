"""guard_site.py: the server on which test_guards.py runs its table, and the type of a row."""
import contextlib
import functools
import itertools
import os
import signal

from lib import http_users, imapc
from lib.jmap_sender import Sender
from lib.jmapc import serve
from lib.lmtpc import Lmtp
from lib.mails import simple_mail
from lib.managesievec import WORKER
from lib.mtac import SERVICES, mta_section
from lib.openid_provider import Provider
from lib.ports import free_ports
from lib.push_service import PushService, push_section
from lib.smtp_relay import Relay
from lib.waiting import wait_until
from tidemark import tokens

GUARDS = ("blocked", "networks", "login_scope", "reused_name", "rights", "sender", "quota",
          "full_disk", "memory", "history")
DOMAIN = "example.org"
MASTER = "master@hoster.example"
OTHER_CUSTOMER = "ann@other.example"
SCOPES = {"read": "read", "domain": "domain:" + DOMAIN, "all": "all"}
BLOCK = {"blocked": "Unpaid"}
ELSEWHERE = {"networks": ["192.0.2.0/24"]}
SEND_ONLY, NO_SEND = {"scope": "send-only"}, {"scope": "no-send"}
HAS_SIEVE = os.path.exists(WORKER)
NUMBERS = itertools.count()


class Row:
    """One way in. Each name in GUARDS is either a method that takes a Site and checks the guard, or
    a string that explains why the guard does not apply.

    `full_disk` is a generator: it prepares its data, yields while the disk is being filled, and
    then makes its checks. `memory` gets a new server if `measures_memory` is set."""

    name = ""
    covers = ()  # names that test_guards.ways_in() finds in the product
    needs_sieve = False
    needs_sweeps = False
    measures_memory = True

    def is_slow(self, guard):
        return guard == "memory"


class Site:
    """A server with all services, an SMTP relay, a push service, an identity provider, and a
    service that knows passwords and tokens. With `sweeps`, the sweeps run every second and take all
    mail to be 31 days old."""

    lmtp_domains = DOMAIN

    def __init__(self, sweeps=False, data=None):
        self.relay, self.users, self.push = Relay(), http_users.Service(), PushService()
        self.provider = Provider()
        self.relay.start()
        self.server = s = serve()
        self.admin = s.admin
        self.stack = contextlib.ExitStack()
        s.data = data or s.data
        if sweeps:
            s.args += ["--collect-after", "1"]
            s.env["TIDEMARK_DAYS_AHEAD"] = "31"
        s.env["TIDEMARK_INDEX_QUIET_MILLISECONDS"] = "3600000"
        self.configure("90d" if sweeps and not data else "0")
        s.start()
        for name in MASTER, OTHER_CUSTOMER:
            self.admin.add(name, "pw")
        self.tokens = {}
        for scope, rights in {**SCOPES, "hoster": "domain:hoster.example"}.items():
            self.tokens[scope] = tokens.add(s.data, scope, rights, False)

    def configure(self, keep_deleted):
        s = self.server
        s.ports.update(zip(("sieve", "far", "metrics", "console", "console_tls", *SERVICES),
                           free_ports(8)))
        with open(s.path("client-secret"), "w") as f:
            f.write("client secret\n")
        s.extra += """partitions: 4
sending: {relay: "smtp://127.0.0.1:%d"}
users: {url: "%s/"}
oauth: {introspection-url: "%s/introspect", client-id: "tidemark:1", client-secret-file: "%s"}
accounts: {folders: [Trash], keep-trash: 30d, keep-deleted: %s}
""" % (self.relay.port, self.users.url, self.users.url, s.path("client-secret"), keep_deleted)
        s.extra += mta_section(s.ports) + push_section()
        s.extra += self.provider.section(s.path("openid-secret"))
        s.extra += ('console: {listen: "127.0.0.1:%(console)d", tls: "127.0.0.1:%(console_tls)d", '
                    'url: "https://console.example.org"}\n' % s.ports)
        if HAS_SIEVE:
            s.extra += ('sieve: {enabled: true}\nmanagesieve: {listen: "127.0.0.1:%d"}\n'
                        % s.ports["sieve"])
        s.write_config()
        with open(s.config) as f:
            text = f.read()
        text = text.replace("\nauth: {", '\nauth: {master-users: ["%s"], failure-delay: 0, '
                            % MASTER)
        text = text.replace("\nlmtp: {", "\nlmtp: {domains: [%s], " % self.lmtp_domains)
        text = text.replace("\nadmin: {", '\nadmin: {tls: "127.0.0.1:%(far)d", '
                            'metrics: "127.0.0.1:%(metrics)d", ' % s.ports)
        with open(s.config, "w") as f:
            f.write(text)

    def close(self):
        self.stack.close()
        self.push.close()
        code = self.server.stop()
        tail = self.server.log_tail()
        self.server.remove()
        self.relay.stop()
        self.users.close()
        self.provider.close()
        assert code == 0, tail

    def keep(self, connection):
        """Closes the connection at the end of the cell."""
        self.stack.callback(connection.close)
        return connection

    def address(self, service):
        return self.server.host, self.server.ports[service]

    def user(self, messages=0):
        user = User(self)
        for _ in range(messages):
            assert self.deliver(user) == 250
        return user

    def deliver(self, user, before_data=lambda: None):
        """Returns the LMTP status for one message."""
        with Lmtp(*self.address("lmtp")) as m:
            m.lhlo()
            m.okay("MAIL FROM:<visitor@example.com>")
            m.okay("RCPT TO:<%s>" % user.name)
            before_data()
            assert m.cmd("DATA").code == 354
            m.send_raw(simple_mail("mail %d" % next(NUMBERS), to=user.name) + b".\r\n")
            return m.reply().code

    def reload(self, text):
        def reloads():
            return sum('msg="reloaded"' in line for line in list(self.server.logs))

        before = reloads()
        with open(self.server.config, "w") as f:
            f.write(text)
        self.server.signal(signal.SIGHUP)
        wait_until(lambda: reloads() > before)

    @contextlib.contextmanager
    def reloaded_with(self, options):
        with open(self.server.config) as f:
            original = f.read()
        self.reload(original + options)
        try:
            yield
        finally:
            self.reload(original)

    @contextlib.contextmanager
    def restricted(self, name, restriction):
        page = "/accounts/%s/access" % name
        self.admin.checked("PUT", page, restriction)
        try:
            yield
        finally:
            self.admin.request("PUT", page, {"blocked": None, "networks": [], "scope": "all"})


class User:
    """An account with the password "pw". Its methods bypass the way in that is being tested."""

    def __init__(self, site):
        self.site, self.name = site, "u%d@%s" % (next(NUMBERS), DOMAIN)
        self.page = "/accounts/" + self.name
        site.admin.add(self.name, "pw")

    def get(self, page=""):
        return self.site.admin.checked("GET", self.page + page)

    def put(self, page, body):
        self.site.admin.checked("PUT", self.page + page, body)

    def recreate(self):
        """Gives the name to a new customer, who happens to choose the same password."""
        self.site.admin.delete(self.name)
        self.site.admin.add(self.name, "pw")
        vars(self).pop("jmap", None)

    def imap(self, *commands):
        """Returns the result of the last command."""
        with imapc.Client(*self.site.address("imap")) as c:
            c.login(self.name, "pw")
            return [c.okay(command) for command in commands][-1]

    @functools.cached_property
    def jmap(self):
        sender = Sender(self.site.server, self.name)
        self.site.keep(sender.http)
        return sender

    def used(self, resource="messages"):
        return self.get("/quota")[resource]["used"]

    def exhaust_quota(self):
        self.put("/quota", {what: self.used(what) for what in ("messages", "mailboxes")})

    def activate(self, script):
        text = 'require ["fileinto", "reject", "vacation", "enotify"]; ' + script
        entries = {"script/1": text, "list": "1 %d * mine\n" % len(text)}
        self.imap('SETMETADATA "" (%s)' % " ".join(
            "/private/vendor/tidemark/sieve/%s {%d+}\r\n%s" % (entry, len(value), value)
            for entry, value in entries.items()))

    def share_inbox(self, guest, rights):
        """Returns the guest's name for the mailbox."""
        self.imap("SETACL INBOX %s %s" % (guest.name, rights))
        return '"Other Users/%s/INBOX"' % self.name

    def events(self, what):
        return [e for e in self.get("/history")["events"] if e["what"] == what]
