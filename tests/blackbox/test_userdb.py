"""users.follow-userdb: quotas and removed accounts, with a real Dovecot."""
import signal

import pytest

import dovecot_users
from lib import imapc
from lib.lmtpc import Lmtp
from lib.mails import simple_mail
from lib.server import Server
from lib.waiting import wait_until
from tidemark.migrate import dovecot_version

pytestmark = pytest.mark.tidemark_only
LARGE = simple_mail(body=("x" * 98 + "\r\n") * 530)
USERS = """partitions: 4
users: {dovecot-socket: %s, dovecot-userdb-socket: %s, create-accounts: true, cache: 0s%s}
"""


def storage(size):
    return ("userdb_quota_storage_size=" if dovecot_version.is_2_4() else
            "userdb_quota_rule=*:bytes=") + size


class Site:
    def __init__(self):
        self.dovecot = dovecot_users.DovecotUsers().start()
        self.server = Server()
        self.configure(", follow-userdb: true")
        self.server.start()
        self.changes = 0

    def configure(self, more):
        self.server.extra = USERS % (self.dovecot.path("tidemark-client"),
                                     self.dovecot.path("tidemark-userdb"), more)
        self.server.write_config()

    def set_users(self, **fields):
        """Dovecot rereads the file at most once a second. A new name shows when it has."""
        self.changes += 1
        marker = "m" * self.changes
        self.dovecot.set_users(dict.fromkeys([*fields, marker], "pw"), **fields)
        wait_until(lambda: self.deliver(marker) == 250, step=0.1)

    def deliver(self, name, mail=simple_mail()):
        with Lmtp(self.server.host, self.server.ports["lmtp"]) as m:
            m.lhlo()
            (rcpt,), replies = m.deliver([name], mail)
            return replies[0].code if rcpt.code == 250 else rcpt.code

    def log_in(self, name, password="pw"):
        c = imapc.Client(self.server.host, self.server.ports["imap"])
        return c, c.cmd("LOGIN %s %s" % (name, imapc.quote(password)))

    def quota(self, name):
        return next(a["quota"] for a in self.server.admin.list() if a["name"] == name)


@pytest.fixture(scope="module")
def site():
    if not dovecot_users.here():
        pytest.skip("needs root, dovecot-core and dovecot-sqlite")
    s = Site()
    yield s
    assert s.server.stop() == 0
    s.server.remove()
    s.dovecot.stop()
    s.dovecot.remove()


def test_the_quota_applies_from_the_first_delivery_or_login(site):
    site.set_users(joe=storage("10K"), ann=storage("10240"), bob=storage("10K"), eve="")
    assert site.deliver("joe", LARGE) == 552 and site.deliver("bob") == site.deliver("eve") == 250
    c, _ = site.log_in("ann")
    assert c.cmd("APPEND INBOX ", imapc.Lit(LARGE)).code == "OVERQUOTA"
    site.server.admin.checked("PUT", "/accounts/eve/quota", {"storage": 20000})
    site.set_users(joe=storage("1M"), ann=storage("0"), bob="", eve="")
    assert [site.deliver(name, LARGE) for name in ("joe", "ann", "bob", "eve")] == [250] * 3 + [552]
    assert [site.quota(name)["storage"] for name in ("joe", "bob")] == [1 << 20, None]


def test_a_removed_account_gets_no_mail_and_cannot_log_in(site):
    site.set_users(gone="")
    site.server.admin.add("local", "own")
    assert site.deliver("gone") == 250
    app = site.server.admin.checked("POST", "/accounts/gone/app-passwords", {"name": "phone"})
    assert site.log_in("gone", app["password"])[1].ok
    site.set_users()
    assert site.deliver("gone") == 550 and site.log_in("gone", app["password"])[1].no
    assert site.deliver("local") == 250 and site.log_in("local", "own")[1].ok
    site.set_users(gone="")
    assert site.log_in("gone")[0].okay("STATUS INBOX (MESSAGES)").one("STATUS").values[-1][1] == 1


def test_a_removal_ends_sessions_and_is_remembered_also_for_a_master_user(site):
    def acts_for_stays():
        tls = imapc.insecure_tls()
        tls.load_cert_chain(site.server.path("alice.pem"), site.server.path("alice.key"))
        with imapc.Client(site.server.host, site.server.ports["imaps"], tls=tls) as c:
            return c.authenticate("EXTERNAL", initial=b"stays").ok

    def restart():
        assert site.server.stop() == 0
        site.server.start()

    site.server.env["TIDEMARKD_AUTH_MASTER_USERS"] = "alice"
    restart()
    site.set_users(alice="", stays="")
    session, _ = site.log_in("alice")
    app = site.server.admin.checked("POST", "/accounts/alice/app-passwords", {"name": "phone"})
    assert acts_for_stays()
    site.set_users(stays="")
    assert not acts_for_stays() and session.read_response().name == "BYE"
    site.dovecot.stop()
    try:
        restart()
        assert not acts_for_stays() and site.log_in("alice", app["password"])[1].no
    finally:
        site.dovecot.start()
    site.set_users(alice="", stays="")
    assert acts_for_stays() and site.log_in("alice", app["password"])[1].ok


@pytest.mark.slow
def test_an_outage_defers_mail_unless_the_entry_is_cached(site):
    site.set_users(cached=storage("10K"), other="")
    site.server.admin.checked("POST", "/accounts", {"name": "other", "password": None})
    assert site.deliver("cached") == 250
    site.dovecot.stop()
    try:
        assert [site.deliver("cached"), site.deliver("cached", LARGE)] == [250, 552]
        assert site.deliver("other") == 451
    finally:
        site.dovecot.start()


@pytest.mark.slow
def test_the_domains_total_bounds_the_quota(site):
    site.server.admin.checked("POST", "/domains", {"name": "example.org", "max_storage": 100000,
                                                   "default_quota": 20000})
    site.set_users(**{"big@example.org": storage("1G"), "fits@example.org": storage("60000")})
    assert site.deliver("big@example.org", LARGE) == 552
    assert site.deliver("fits@example.org", LARGE) == 250


@pytest.mark.slow
def test_without_the_option_nothing_changes(site):
    site.configure("")
    site.server.signal(signal.SIGHUP)
    site.server.wait_log("reloaded")
    site.set_users(old=storage("10K"))
    assert site.deliver("old", LARGE) == 250
    site.set_users()
    assert site.deliver("old") == 250
