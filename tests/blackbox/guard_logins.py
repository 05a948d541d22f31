"""guard_logins.py: the rows of test_guards.py for each protocol with each kind of credential."""
import base64
import collections
import contextlib
import http.client
import json
import socket
import ssl
import uuid

from lib import imapc
from lib.guard_site import BLOCK, ELSEWHERE, MASTER, NO_SEND, OTHER_CUSTOMER, SEND_ONLY, Row
from lib.jmapc import Jmap
from lib.mails import simple_mail
from lib.managesievec import Sieve, literal
from lib.memory import resident_bytes, skip_if_sanitized
from lib.popc import Pop
from lib.scram import Scram
from lib.server import issue
from lib.waiting import wait_until

MIB = 1 << 20
LARGE = simple_mail("large", body=("x" * 1022 + "\r\n") * 8192)

# ---- credentials ----

# `holder` is the account whose restrictions apply to the login.
Login = collections.namedtuple("Login", "name secret holder")


def password(site, user):
    return Login(user.name, "pw", user.name)


def application_password(site, user, **more):
    made = site.admin.checked("POST", user.page + "/app-passwords",
                              {"name": uuid.uuid4().hex, **more})
    return Login(user.name, made["password"], user.name)


def external_password(site, user):
    user.put("", {"password": None})
    site.users.passwords[user.name] = "pw"
    return Login(user.name, "pw", user.name)


def access_token(site, user, name=None):
    token = uuid.uuid4().hex
    site.users.tokens[token] = {"email": name or user.name}
    return Login(user.name, token, user.name)


def certificate(site, user):
    issue(site.server.folder, user.name)
    return Login(user.name, site.server.path(user.name), user.name)


def master_password(site, user):
    return Login(user.name + "*" + MASTER, "pw", MASTER)


def master_token(site, user):
    return Login(user.name + "*" + MASTER, access_token(site, user, MASTER).secret, MASTER)


def import_secret(site, user):
    return Login(user.name, site.admin.checked("POST", user.page + "/import")["secret"], user.name)


def ticket(site, user):
    urls = []

    def fetch_url():
        """A recent change of the account may still refuse the request, or close its connection."""
        user.jmap.http.http.close()
        with contextlib.suppress(ConnectionError):
            status, _, body = user.jmap.http.request("GET", "/.well-known/jmap")
            if status == 200:
                urls.append(json.loads(body)["eventSourceUrl"])
        return urls

    wait_until(fetch_url)
    return Login(user.name, urls[0].rpartition("ticket=")[2], user.name)


BOUND_TO_ACCOUNT = application_password, import_secret, ticket
COMMAND = "command"  # IMAP's LOGIN, POP3's USER and PASS
SASL_CREDENTIALS = [
    ("PLAIN", password), ("LOGIN", password), ("SCRAM-SHA-1", password),
    ("SCRAM-SHA-256", password), ("SCRAM-SHA-256-PLUS", password), ("EXTERNAL", certificate),
    ("XOAUTH2", access_token), ("OAUTHBEARER", access_token), ("X-TIDEMARK-IMPORT", import_secret),
    ("PLAIN", application_password), ("PLAIN", external_password), ("PLAIN", master_password),
    ("SCRAM-SHA-256", master_password), ("XOAUTH2", master_token)]
HTTP_CREDENTIALS = [
    ("Basic", password), ("Basic", application_password), ("Basic", external_password),
    ("Basic", master_password), ("Bearer", access_token), ("Bearer", password)]


def tls_for(mechanism, login):
    """Returns the TLS context that the mechanism needs, or None."""
    if mechanism == "EXTERNAL":
        context = imapc.insecure_tls()
        context.load_cert_chain(login.secret + ".pem", login.secret + ".key")
        return context
    if mechanism.endswith("-PLUS"):
        return imapc.insecure_tls(maximum_version=ssl.TLSVersion.TLSv1_2)
    return None


def sasl_exchange(mechanism, login, sock):
    """Returns the initial response, and one function for each challenge."""
    if mechanism.startswith("SCRAM"):
        binding = {"gs2": "p=tls-unique,,", "binding": sock.get_channel_binding("tls-unique")
                   } if mechanism.endswith("-PLUS") else {}
        scram = Scram(login.name, login.secret, "sha1" if mechanism[-1] == "1" else "sha256",
                      **binding)
        return scram.first(), [scram.final, scram.check]
    initial = {"PLAIN": "\0{0}\0{1}", "LOGIN": "{0}", "EXTERNAL": "{0}",
               "XOAUTH2": "user={0}\1auth=Bearer {1}\1\1", "X-TIDEMARK-IMPORT": "{0}\0{1}",
               "OAUTHBEARER": "n,a={0},\1auth=Bearer {1}\1\1"}[mechanism].format(*login)
    return initial.encode(), [lambda _: login.secret.encode() if mechanism == "LOGIN" else b"\1"]


def is_closed(sock):
    """Reads until the server closes the connection; a timeout fails the test."""
    with contextlib.suppress(ConnectionError, ssl.SSLError):
        while sock.recv(65536):
            pass
    return True


def send_without_waiting(sock, data):
    """The server may refuse the data, or stop reading it."""
    sock.settimeout(1)
    with contextlib.suppress(OSError):
        sock.sendall(data)


def check_memory(site, begin):
    """Calls `begin` 48 times; each call starts a transfer of 8 MiB and does not finish it. The
    account may hold 64 MiB and 1 MiB for each connection; the rest of the bound is for the caches
    and write buffers that all accounts share."""
    skip_if_sanitized()
    before = resident_bytes(site.server.process.pid, "RssAnon")
    for _ in range(48):
        begin()
        assert site.user(messages=1).used() == 1  # a neighbor is still served
    assert resident_bytes(site.server.process.pid, "RssAnon") - before < (64 + 48 + 100) * MIB


def store_large(user):
    with imapc.Client(*user.site.address("imap")) as c:
        c.login(user.name, "pw")
        c.okay("APPEND INBOX ", imapc.Lit(LARGE, plus=True))


# ---- all protocols ----

class LoginRow(Row):
    """Subclasses define try_login(), which returns a session or None, has_ended(session), and
    count(session), the number of stored objects that the session sees."""

    def __init__(self, listener, mechanism, credential, target=""):
        self.listener, self.mechanism, self.credential = listener, mechanism, credential
        self.name = "-".join(filter(None, (listener, target, mechanism, credential.__name__)))
        self.covers = ["listener " + listener, {
            COMMAND: "login auth_login", "Basic": "login auth_login", "Bearer": "login auth_start",
            "URL": "login auth_ticket_login"}.get(mechanism, "mechanism " + mechanism)]
        self.is_main = mechanism in ("PLAIN", "Basic") and credential is password
        if not self.is_main and credential is not import_secret and callable(self.memory):
            self.memory = ("Credentials play no part: memory is charged to the account after the "
                           "login. The row with the account's password checks it.")

    def is_slow(self, guard):
        """The short run has all guards for one credential, and the decisive ones for the rest."""
        is_decisive = guard == "blocked" or (guard == "reused_name" and
                                             self.credential in BOUND_TO_ACCOUNT)
        is_decisive |= guard == "login_scope" and self.credential is application_password
        return guard == "memory" or not (self.is_main or is_decisive)

    def log_in(self, site, user, login=None):
        """Tries twice: JMAP refuses a cached login once if the account has changed since."""
        login = login or self.credential(site, user)
        session = self.try_login(site, user, login) or self.try_login(site, user, login)
        assert session is not None, "the login was refused"
        return session

    def new_user(self, site):
        return site.user(messages=1)

    def check_restriction(self, site, restriction):
        user = self.new_user(site)
        login = self.credential(site, user)
        if login.holder == MASTER:
            with site.restricted(MASTER, restriction):
                assert self.try_login(site, user, login) is None
            with site.restricted(user.name, restriction):
                self.log_in(site, user, login)  # support can still help this user
            return
        session = self.log_in(site, user, login)
        with site.restricted(user.name, restriction):
            assert self.has_ended(session)
            assert self.try_login(site, user, login) is None
        if self.credential in (ticket, import_secret):  # Lifting it revives neither.
            assert self.try_login(site, user, login) is None

    def blocked(self, site):
        self.check_restriction(site, BLOCK)

    def networks(self, site):
        self.check_restriction(site, ELSEWHERE)
        user = self.new_user(site)
        user.put("/access", {"networks": ["192.0.2.0/24", "127.0.0.0/8"]})
        self.log_in(site, user)

    def login_scope(self, site):
        self.check_restriction(site, SEND_ONLY)
        user = self.new_user(site)
        if self.credential is application_password:
            assert self.try_login(site, user, self.credential(site, user, **SEND_ONLY)) is None
            self.log_in(site, user, self.credential(site, user, **NO_SEND))
        user.put("/access", NO_SEND)
        self.log_in(site, user)

    def reused_name(self, site):
        user = self.new_user(site)
        login = self.credential(site, user)
        session = self.log_in(site, user, login)
        assert self.count(session) == 1
        user.recreate()
        assert self.has_ended(session)
        if session := self.log_in_again(site, user, login):
            assert self.count(session) == 0

    def log_in_again(self, site, user, login):
        """Returns the session in the new account, which some credentials must not open."""
        if self.credential not in BOUND_TO_ACCOUNT:
            return self.log_in(site, user, login)
        assert self.try_login(site, user, login) is None
        return None

    def check_deletion_in_history(self, site, service):
        user = self.new_user(site)
        self.delete(self.log_in(site, user))
        event, = user.events("expunged")
        assert (event["who"]["service"], event["who"]["address"]) == (service, "127.0.0.1")


class SaslRow(LoginRow):
    def has_ended(self, session):
        return is_closed(session.sock)


# ---- IMAP, POP3 and ManageSieve ----

class Imap(SaslRow):
    def try_login(self, site, user, login):
        secure = self.listener == "imaps.listen"
        c = site.keep(imapc.Client(*site.address("imaps" if secure else "imap"),
                                   tls=imapc.insecure_tls() if secure else None))
        if tls := tls_for(self.mechanism, login):
            c.starttls(tls)
        if self.mechanism == COMMAND:
            return c if c.cmd('LOGIN "%s" "%s"' % login[:2]).ok else None
        initial, steps = sasl_exchange(self.mechanism, login, c.sock)
        return c if c.authenticate(self.mechanism, *steps, initial=initial).ok else None

    def count(self, c):
        c.select()
        return c.mirror.exists

    def append(self, c, mailbox="INBOX"):
        return c.cmd("APPEND %s " % mailbox, imapc.Lit(simple_mail(), plus=True))

    def delete(self, c):
        for command in "SELECT INBOX", "STORE 1 +FLAGS (\\Deleted)", "EXPUNGE":
            c.okay(command)

    def rights(self, site):
        owner, guest = site.user(messages=1), site.user()
        c = self.log_in(site, guest)
        assert c.cmd('EXAMINE "Other Users/%s/INBOX"' % owner.name).no
        shared = owner.share_inbox(guest, "lrw")
        c.okay("SELECT " + shared)
        assert self.append(c, shared).code == "NOPERM"
        for command in ("EXPUNGE", "MOVE 1 INBOX", "SETACL %s %s lrwte" % (shared, guest.name),
                        'SETMETADATA %s (/shared/vendor/tidemark/keep "1")' % shared):
            assert c.cmd(command).code == "NOPERM", command
        assert owner.used() == 1

    def sender(self, site):
        """IMAP sends nothing, but the permitted addresses are stored as an annotation."""
        user = site.user()
        assert self.log_in(site, user).cmd(
            'SETMETADATA "" (/shared/vendor/tidemark/sending/addresses "%s")' % OTHER_CUSTOMER).no
        assert user.get("/addresses")["addresses"] == []

    def quota(self, site):
        user = self.new_user(site)
        user.exhaust_quota()
        c = self.log_in(site, user)
        c.select()
        for result in self.append(c), c.cmd("COPY 1 Trash"), c.cmd("CREATE More"):
            assert result.code == "OVERQUOTA"
        self.delete(c)
        assert self.append(c).ok

    def full_disk(self, site):
        user = self.new_user(site)
        login = self.credential(site, user)
        yield
        c = self.log_in(site, user, login)
        assert self.append(c).code == "UNAVAILABLE"
        self.delete(c)
        assert user.used() == 0

    def memory(self, site):
        user = site.user()
        check_memory(site, lambda: send_without_waiting(
            self.log_in(site, user).sock, b"a APPEND INBOX {%d+}\r\n" % (len(LARGE) + 1) + LARGE))

    def history(self, site):
        self.check_deletion_in_history(site, "imap")


class Pop3(SaslRow):
    rights = "POP3 reaches only the INBOX of the account that logs in."
    sender = "POP3 cannot send mail or change settings."

    def try_login(self, site, user, login):
        secure = self.listener == "pop3s.listen"
        p = site.keep(Pop(*site.address("pop3s" if secure else "pop3"), tls=secure))
        if tls := tls_for(self.mechanism, login):
            p.okay("STLS")
            p.sock = tls.wrap_socket(p.sock)
            p.file = p.sock.makefile("rb")
        if self.mechanism == COMMAND:
            p.okay("USER " + login.name)
            return p if p.cmd("PASS " + login.secret).startswith("+OK") else None
        initial, steps = sasl_exchange(self.mechanism, login, p.sock)
        line = p.cmd("AUTH %s %s" % (self.mechanism, base64.b64encode(initial).decode()))
        while line.startswith("+ "):
            line = p.cmd(base64.b64encode(steps.pop(0)(base64.b64decode(line[2:]))).decode())
        return p if line.startswith("+OK") else None

    def count(self, p):
        return int(p.okay("STAT").split()[0])

    def delete(self, p):
        p.okay("DELE 1")
        p.okay("QUIT")

    def quota(self, site):
        """POP3 adds nothing, and must be able to empty a full account."""
        user = self.new_user(site)
        user.exhaust_quota()
        self.delete(self.log_in(site, user))
        assert site.deliver(user) == 250

    def full_disk(self, site):
        user = self.new_user(site)
        login = self.credential(site, user)
        yield
        p = self.log_in(site, user, login)
        assert b"Hello" in p.many("RETR 1")
        self.delete(p)
        assert user.used() == 0

    def memory(self, site):
        user = site.user()
        store_large(user)
        check_memory(site, lambda: self.log_in(site, user).okay("RETR 1"))

    def history(self, site):
        self.check_deletion_in_history(site, "pop3")


class ManageSieve(SaslRow):
    needs_sieve = True
    rights = "ManageSieve reaches only the scripts of the account that logs in."
    history = "The history records what happens to messages, not to scripts."

    def try_login(self, site, user, login):
        s = site.keep(Sieve(*site.address("sieve")))
        if tls := tls_for(self.mechanism, login):
            s.start_tls(tls)
        initial, steps = sasl_exchange(self.mechanism, login, s.sock)
        s.send('AUTHENTICATE "%s" "%s"\r\n' % (self.mechanism, base64.b64encode(initial).decode()))
        while isinstance(first := list(iter(s.value, None))[0], bytes):
            s.send(literal(base64.b64encode(steps.pop(0)(base64.b64decode(first)))) + b"\r\n")
        return s if first == "OK" else None

    def new_user(self, site):
        user = site.user()
        user.activate("keep;")
        return user

    def count(self, s):
        return len(s.scripts())

    def sender(self, site):
        user = site.user()
        s = self.log_in(site, user)
        s.okay("PUTSCRIPT", "forged", 'require "enotify"; notify :from "%s" "mailto:x@example.com";'
               % OTHER_CUSTOMER)
        s.okay("SETACTIVE", "forged")
        assert site.deliver(user) == 250
        assert [m.sender for m in site.relay.take()] == [user.name]

    def quota(self, site):
        """Scripts are outside the storage quota, and have limits of their own."""
        s = self.log_in(site, site.user())
        assert s.cmd('HAVESPACE "large" %d' % MIB).code == "QUOTA/MAXSIZE"
        assert s.cmd("PUTSCRIPT", "large", "#" * (300 << 10)).code == "QUOTA/MAXSIZE"

    def full_disk(self, site):
        user = self.new_user(site)
        login = self.credential(site, user)
        yield
        s = self.log_in(site, user, login)
        assert s.cmd("PUTSCRIPT", "new", "keep;").code == "TRYLATER"
        assert s.scripts() == ["mine*"]

    def memory(self, site):
        user = site.user()
        check_memory(site, lambda: send_without_waiting(
            self.log_in(site, user).sock, b'PUTSCRIPT "a" {%d+}\r\n' % (len(LARGE) + 1) + LARGE))


# ---- JMAP ----

class JmapSession:
    """Requests with one credential. `own` is the account's JMAP client at the time of the login."""

    def __init__(self, row, site, user, login):
        self.user, self.own = user, user.jmap
        self.http = site.keep(Jmap(site.server, *login[:2], tls=row.listener == "jmap.tls"))
        self.query = "&ticket=" + login.secret if row.mechanism == "URL" else ""
        if row.mechanism == "URL":
            self.http.headers = {}
        elif row.mechanism == "Bearer":
            token = login.secret if row.credential is access_token else "%s:%s" % login[:2]
            self.http.headers = {"Authorization": "Bearer " + token}

    def call(self, method, account=None, **arguments):
        """Returns the response, or the type of the method's error."""
        (name, response, _), = self.http.call(
            [method, {"accountId": account or self.own.id, **arguments}],
            using=self.own.using)
        return response["type"] if name == "error" else response

    def begin(self, path, body):
        """Sends a request, but not the last byte of its body."""
        self.http.http.putrequest("POST", path)
        for field in {**self.http.headers, "Content-Type": "application/json",
                      "Content-Length": len(body) + 1}.items():
            self.http.http.putheader(*field)
        self.http.http.endheaders()
        send_without_waiting(self.http.http.sock, body)


def first_email(jmap):
    return jmap.call("Email/get", ids=jmap.call("Email/query")["ids"][:1])["list"][0]


class JmapRow(LoginRow):
    """Subclasses define `path`, and request(session), which returns the HTTP status."""

    sender = "Only the API endpoint can send mail."
    history = "This endpoint changes no messages."
    quota = "This endpoint stores nothing."

    def __init__(self, listener, mechanism, credential):
        super().__init__(listener, mechanism, credential, self.path.strip("/").rpartition("/")[2])
        self.covers.append("endpoint " + self.path)

    def try_login(self, site, user, login):
        session = JmapSession(self, site, user, login)
        session.status = self.request(session)
        return None if session.status in (401, 403) else session

    def new_user(self, site):
        user = site.user(messages=1)
        user.jmap  # logs in before the account is restricted
        return user

    def has_ended(self, session):
        """HTTP has no sessions, but the server caches logins."""
        def is_refused():
            try:
                return self.request(session) in (401, 403) or self.count(session) == 0
            except (http.client.HTTPException, OSError, AssertionError):  # it is ending now
                session.http.close()
                return False
        wait_until(is_refused)
        return True

    def full_disk(self, site):
        user = self.new_user(site)
        login = self.credential(site, user)
        yield
        assert self.count(self.log_in(site, user, login)) == 1


class JmapSessionResource(JmapRow):
    path = "/.well-known/jmap"
    memory = "The request has no body, and the response is a few kilobytes."

    def new_user(self, site):
        """The object that this endpoint shows is a shared account."""
        user = super().new_user(site)
        site.user().share_inbox(user, "lr")
        return user

    def request(self, session):
        return session.http.request("GET", self.path)[0]

    def count(self, session):
        return len(session.http.session()["accounts"]) - 1

    def rights(self, site):
        user = site.user()
        site.user().share_inbox(site.user(), "lr")
        assert list(self.log_in(site, user).http.session()["accounts"]) == [user.jmap.id]


class JmapApi(JmapRow):
    path = "/jmap/api"

    def request(self, session):
        return session.http.post({"using": [], "methodCalls": []})[0]

    def count(self, session):
        found = session.call("Email/query")
        return 0 if found == "accountNotFound" else len(found["ids"])

    def create(self, session):
        return session.call("Email/set", create={"k": {"mailboxIds": {session.own.inbox: True}}})

    def delete(self, session):
        assert session.call("Email/set", destroy=session.call("Email/query")["ids"])["destroyed"]

    def rights(self, site):
        owner, guest = site.user(messages=1), site.user()
        session, email = self.log_in(site, guest), first_email(owner.jmap)["id"]
        assert session.call("Email/get", owner.jmap.id, ids=[email]) == "accountNotFound"
        assert session.call("Email/get", ids=[email])["notFound"] == [email]
        owner.share_inbox(guest, "lrw")
        session.http.session()
        refused = session.call("Email/set", owner.jmap.id, destroy=[email])["notDestroyed"]
        assert refused[email]["type"] == "forbidden" and owner.used() == 1

    def sender(self, site):
        user = site.user()
        session = self.log_in(site, user)
        email = user.jmap.draft(simple_mail(sender=OTHER_CUSTOMER))
        refused = session.call("EmailSubmission/set", create={"k": {
            "identityId": user.jmap.identity, "emailId": email}})["notCreated"]
        assert refused["k"]["type"] == "forbiddenFrom" and site.relay.take() == []

    def quota(self, site):
        user = self.new_user(site)
        user.exhaust_quota()
        session = self.log_in(site, user)
        assert self.create(session)["notCreated"]["k"]["type"] == "overQuota"
        self.delete(session)
        assert self.create(session)["created"]

    def full_disk(self, site):
        user = self.new_user(site)
        login = self.credential(site, user)
        yield
        session = self.log_in(site, user, login)
        assert self.create(session) == "serverUnavailable"
        self.delete(session)
        assert user.used() == 0

    def memory(self, site):
        user = site.user()
        check_memory(site, lambda: JmapSession(self, site, user, password(site, user)).begin(
            self.path, b" " * len(LARGE)))

    def history(self, site):
        self.check_deletion_in_history(site, "jmap")


class JmapDownload(JmapRow):
    path = "/jmap/download/"

    def new_user(self, site):
        user = super().new_user(site)
        user.blob = first_email(user.jmap)["blobId"]
        return user

    def url(self, account, blob):
        return "%s%s/%s/name" % (self.path, account, blob)

    def request(self, session):
        return session.http.request("GET", self.url(session.own.id, session.user.blob))[0]

    def count(self, session):
        return {200: 1, 404: 0}[self.request(session)]

    def rights(self, site):
        owner, guest = self.new_user(site), self.new_user(site)
        session = self.log_in(site, guest)
        for rights, status in ("l", 404), ("lr", 200):
            owner.share_inbox(guest, rights)
            session.http.session()
            assert session.http.request("GET", self.url(owner.jmap.id, owner.blob))[0] == status
            assert session.http.request("GET", self.url(guest.jmap.id, owner.blob))[0] == 404

    def memory(self, site):
        def begin():
            client = site.keep(Jmap(site.server, user.name, "pw"))
            client.http.request("GET", url, headers=client.headers)
            client.http.sock.recv(1, socket.MSG_PEEK)

        user = site.user()
        store_large(user)
        # The kernel's buffers take about 4 MiB of each response, so the upload is larger.
        upload = user.jmap.http.request("POST", JmapUpload.path + user.jmap.id, LARGE * 2)[2]
        for blob in first_email(user.jmap), json.loads(upload):
            url = self.url(user.jmap.id, blob["blobId"])
            check_memory(site, begin)


class JmapUpload(JmapRow):
    path = "/jmap/upload/"

    def upload(self, session, account=None):
        status, _, body = session.http.request("POST", self.path + (account or session.own.id),
                                               simple_mail())
        return status, json.loads(body).get("blobId")

    def request(self, session):
        return self.upload(session)[0]

    def count(self, session):
        return int(self.request(session) == 201)

    def reused_name(self, site):
        user = self.new_user(site)
        login = self.credential(site, user)
        session = self.log_in(site, user, login)
        blob = self.upload(session)[1]
        user.recreate()
        assert self.has_ended(session)
        self.log_in_again(site, user, login)
        assert user.jmap.call("Email/parse", blobIds=[blob])["notFound"] == [blob]

    def rights(self, site):
        user, stranger = site.user(), site.user()
        session = self.log_in(site, user)
        assert self.upload(session, stranger.jmap.id)[0] == 404
        blob = self.upload(session)[1]
        assert stranger.jmap.call("Email/parse", blobIds=[blob])["notFound"] == [blob]

    def quota(self, site):
        """An upload cannot become a message in a full account."""
        user = self.new_user(site)
        session = self.log_in(site, user)
        email = {"blobId": self.upload(session)[1], "mailboxIds": {user.jmap.inbox: True}}
        user.exhaust_quota()
        refused = session.call("Email/import", emails={"k": email})["notCreated"]
        assert refused["k"]["type"] == "overQuota"

    def full_disk(self, site):
        user = self.new_user(site)
        login = self.credential(site, user)
        yield
        assert self.log_in(site, user, login).status == 503

    def memory(self, site):
        user = site.user()
        check_memory(site, lambda: JmapSession(self, site, user, password(site, user)).begin(
            self.path + user.jmap.id, LARGE))


class JmapEvents(JmapRow):
    path = "/jmap/events"
    memory = "The request has no body, and an event is a few hundred bytes."

    def request(self, session):
        session.http.http.request("GET", self.path + "?types=Email&closeafter=no&ping=0" +
                                  session.query, headers=session.http.headers)
        session.stream = session.http.http.getresponse()
        return session.stream.status

    def has_ended(self, session):
        with contextlib.suppress(http.client.IncompleteRead, ConnectionError):
            session.stream.read()
        return True

    def changed_accounts(self, session):
        line = next(x for x in iter(session.stream.readline, b"") if x.startswith(b"data:"))
        return list(json.loads(line[5:])["changed"])

    def reused_name(self, site):
        user = self.new_user(site)
        login = self.credential(site, user)
        session = self.log_in(site, user, login)
        user.recreate()
        assert self.has_ended(session)
        self.log_in_again(site, user, login)

    def rights(self, site):
        user, stranger = self.new_user(site), self.new_user(site)
        session = self.log_in(site, user)
        session.stream.readline()  # the stream has started
        assert site.deliver(stranger) == site.deliver(user) == 250
        assert self.changed_accounts(session) == [user.jmap.id]

    def full_disk(self, site):
        user = self.new_user(site)
        login = self.credential(site, user)
        yield
        session = self.log_in(site, user, login)
        session.stream.readline()
        user.imap("SELECT INBOX", "STORE 1 +FLAGS (\\Deleted)", "EXPUNGE")
        assert self.changed_accounts(session) == [user.jmap.id]


def rows():
    sasl = (Imap, "imap.listen"), (Pop3, "pop3.listen"), (ManageSieve, "managesieve.listen")
    endpoints = JmapSessionResource, JmapApi, JmapDownload, JmapUpload, JmapEvents
    return [*(row(listener, *credential) for row, listener in sasl
              for credential in SASL_CREDENTIALS),
            *(Imap(listener, COMMAND, password) for listener in ("imap.listen", "imaps.listen")),
            *(Pop3(listener, COMMAND, password) for listener in ("pop3.listen", "pop3s.listen")),
            *(row("jmap.listen", *credential) for row in endpoints
              for credential in HTTP_CREDENTIALS),
            JmapApi("jmap.tls", "Basic", application_password),
            JmapEvents("jmap.listen", "URL", ticket)]
