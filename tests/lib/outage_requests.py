"""outage_requests.py: the rows of the table of outages: what clients send to each listener.

A row's function prepares a client while the site is healthy, and returns the function that sends
the request. That returns SERVED, or REFUSED for the temporary error of its protocol, and fails on
any other answer.
"""
import base64
import collections
import concurrent.futures
import contextlib
import http.client
import json
import os

from cryptography.hazmat.primitives.ciphers.aead import AESGCM

from lib import imapc, lmtpc, managesievec, mtac, popc
from lib.jmapc import CORE, MAIL as JMAP_MAIL
from lib.outage_site import DOMAIN, HOST, MAIL

SERVED, REFUSED = "served", "refused"
TIMEOUT = 100.0
LARGE_MAIL = MAIL * 60  # It travels in chunks.

# What a request needs. An outage states an answer and a time for each.
LOGIN = "login"    # the account's row and its password
SASL = "sasl"      # the same, for the MTA
LOOKUP = "lookup"  # rows, for the MTA
READ = "read"
BODY = "body"      # a read of a stored message
CHANGE = "change"
REPORT = "report"  # whatever is available; it may record that it was requested
LOCAL = "local"    # no partition
KINDS = LOGIN, SASL, LOOKUP, READ, BODY, CHANGE, REPORT, LOCAL

Row = collections.namedtuple("Row", "listener name kind prepare")
ROWS = []


def row(kind, *listeners):
    def add(prepare):
        ROWS.extend(Row(listener, prepare.__name__, kind, prepare) for listener in listeners)
        return prepare
    return add


class Client:
    """Connects one account to one listener. `stack` closes the connections."""

    def __init__(self, site, listener, account, stack):
        self.site, self.account, self.stack = site, account, stack
        self.port = site.ports[listener]
        is_tls = listener.endswith(("s.listen", ".tls"))
        self.tls = imapc.insecure_tls() if is_tls else None

    def keep(self, connection):
        return self.stack.enter_context(contextlib.closing(connection))

    def imap(self, logs_in=True):
        c = self.keep(imapc.Client(HOST, self.port, self.tls, timeout=TIMEOUT))
        if logs_in:
            self.site.add_mail(self.account)
            c.login(self.account.name, self.account.password)
            c.select()
        return c

    def pop3(self):
        c = self.keep(popc.Pop(HOST, self.port, bool(self.tls), TIMEOUT))
        c.okay("USER " + self.account.name)
        return c

    def lmtp(self):
        c = self.keep(lmtpc.Lmtp(HOST, self.port, TIMEOUT))
        c.lhlo()
        c.okay("MAIL FROM:<ann@example.net>")
        return c

    def sieve(self):
        c = self.keep(managesievec.Sieve(HOST, self.port))
        c.sock.settimeout(TIMEOUT)
        return c

    def http(self, method, path, body=None, **headers):
        """Returns the response, whose body is in `data`."""
        c = (http.client.HTTPSConnection(HOST, self.port, timeout=TIMEOUT, context=self.tls)
             if self.tls else http.client.HTTPConnection(HOST, self.port, timeout=TIMEOUT))
        with contextlib.closing(c):
            c.request(method, path, json.dumps(body) if isinstance(body, dict) else body,
                      {"Content-Type": "application/json", "X-Tidemark-Console": "1", **headers})
            r = c.getresponse()
            r.data = r.read()
        return r

    def jmap(self, method, path, body=None):
        login = base64.b64encode(("%s:%s" % (self.account.name, self.account.password)).encode())
        return self.http(method, path, body, Authorization="Basic " + login.decode())

    def jmap_account(self):
        return json.loads(self.jmap("GET", "/.well-known/jmap").data)["primaryAccounts"][JMAP_MAIL]

    def jmap_calls(self, *calls):
        return self.jmap("POST", "/jmap/api", {
            "using": [CORE, JMAP_MAIL], "methodCalls": [[*c, str(i)] for i, c in enumerate(calls)]})

    def admin(self, method, path, body=None):
        return self.http(method, path, body, Authorization="Bearer " + self.site.token)


def verdict(is_served, is_refused, answer):
    assert is_served or is_refused, answer
    return SERVED if is_served else REFUSED


def by_prefix(answer, served, refused):
    return verdict(answer.startswith(served), answer.startswith(refused), answer)


def worst(verdicts):
    return REFUSED if REFUSED in list(verdicts) else SERVED


# ---- IMAP

def imap_verdict(c, *commands):
    """Pipelines the commands. An unknown outcome ends the session."""
    try:
        results = [c.wait(tag) for tag in [c.send(*parts) for parts in commands]]
    except imapc.Closed:
        return verdict(False, "BYE [UNAVAILABLE]" in c.tail(), c.tail())
    return worst(verdict(r.ok, r.no and r.code == "UNAVAILABLE", r) for r in results)


@row(LOGIN, "imap.listen", "imaps.listen")
def login(client):
    c = client.imap(logs_in=False)
    return lambda: imap_verdict(c, ["LOGIN %s %s" % (client.account.name, client.account.password)])


@row(READ, "imap.listen")
def pipelined_reads(client):
    c = client.imap()
    return lambda: imap_verdict(c, ["STATUS INBOX (MESSAGES)"], ['LIST "" *'], ["SEARCH UNSEEN"])


@row(REPORT, "imap.listen")
def noop(client):
    c = client.imap()
    return lambda: verdict(c.cmd("NOOP").ok, False, c.tail())


@row(BODY, "imap.listen")
def fetch(client):
    c = client.imap()
    return lambda: imap_verdict(c, ["FETCH 1 BODY.PEEK[]"])


@row(CHANGE, "imap.listen", "imaps.listen")
def store(client):
    c = client.imap()
    return lambda: imap_verdict(c, ["STORE 1 +FLAGS (tide)"])


@row(CHANGE, "imap.listen")
def large_append(client):
    c = client.imap()
    return lambda: imap_verdict(c, ["APPEND INBOX ", imapc.Lit(LARGE_MAIL, plus=True)])


@row(CHANGE, "imap.listen")
def share_with_anyone(client):
    """It changes all partitions."""
    c = client.imap()
    return lambda: imap_verdict(c, ["SETACL INBOX anyone l"])


# ---- POP3 and ManageSieve

@row(LOGIN, "pop3.listen", "pop3s.listen")
def password(client):
    c = client.pop3()
    return lambda: by_prefix(c.cmd("PASS " + client.account.password), "+OK", "-ERR [SYS/TEMP]")


@row(BODY, "pop3.listen")
def retr(client):
    client.site.add_mail(client.account)
    c = client.pop3()
    c.okay("PASS " + client.account.password)
    return lambda: by_prefix(c.cmd("RETR 1"), "+OK", "-ERR [SYS/TEMP]")


def sieve_verdict(r):
    return verdict(r.ok, r.code == "TRYLATER", r)


@row(LOGIN, "managesieve.listen")
def authenticate(client):
    c = client.sieve()
    return lambda: sieve_verdict(c.login(client.account.name, client.account.password))


@row(CHANGE, "managesieve.listen")
def putscript(client):
    c = client.sieve()
    assert c.login(client.account.name, client.account.password).ok
    return lambda: sieve_verdict(c.cmd("PUTSCRIPT", "rules", "keep;"))


# ---- LMTP and the services for the MTA

def lmtp_verdict(r):
    return verdict(r.code == 250, r.code in (451, 452), r)


@row(LOOKUP, "lmtp.listen")
def pipelined_rcpt(client):
    c = client.lmtp()

    def send():
        c.send_raw("RCPT TO:<%s>\r\n" % client.account.name * 3)
        return worst(lmtp_verdict(c.reply()) for _ in range(3))
    return send


def delivery(client, mail):
    c = client.lmtp()
    c.okay("RCPT TO:<%s>" % client.account.name)
    c.okay("DATA")
    return lambda: lmtp_verdict(c.cmd(mail + b"."))


@row(CHANGE, "lmtp.listen")
def data(client):
    return delivery(client, MAIL)


@row(CHANGE, "lmtp.listen")
def large_data(client):
    return delivery(client, LARGE_MAIL)


@row(CHANGE, "lmtp.listen")
def data_with_script(client):
    c = client.keep(managesievec.Sieve(HOST, client.site.ports["managesieve.listen"]))
    assert c.login(client.account.name, client.account.password).ok
    c.okay("PUTSCRIPT", "rules", 'require ["fileinto", "mailbox"]; fileinto :create "Tides";')
    c.okay("SETACTIVE", "rules")
    return delivery(client, MAIL)


@row(SASL, "mta.sasl")
def plain(client):
    def send():
        with mtac.Sasl(client.port) as c:
            word = c.plain(client.account.name, client.account.password)[0]
        return verdict(word == "OK", word == "", word)
    return send


@row(LOOKUP, "mta.lookup")
def maps(client):
    """Postfix queues these on one connection."""
    c, name = client.keep(mtac.Lookup(client.port)), client.account.name
    keys = {"domains": DOMAIN, "authors": name + "/" + name} | dict.fromkeys(
        ("mailboxes", "recipients", "senders", "hosted"), name)
    return lambda: worst(by_prefix(c.get(*one), "OK ", "TEMP ") for one in keys.items())


@row(LOOKUP, "mta.policy")
def recipient(client):
    c = client.keep(mtac.Policy(client.port))
    return lambda: by_prefix(c.check(protocol_state="RCPT", recipient=client.account.name),
                             "DUNNO", "451 ")


@row(LOOKUP, "mta.policy")
def sender(client):
    c, name = client.keep(mtac.Policy(client.port)), client.account.name
    return lambda: by_prefix(c.check(policy_context="sender", protocol_state="RCPT",
                                     sasl_username=name, sender=name), "DUNNO", "451 ")


# ---- JMAP

def http_verdict(r):
    return verdict(r.status < 300, r.status == 503, (r.status, r.data))


def jmap_verdict(r):
    if r.status != 200:
        return http_verdict(r)
    return worst(verdict(name != "error" and not result.get("notCreated"),
                         "serverUnavailable" in json.dumps(result), result)
                 for name, result, _ in json.loads(r.data)["methodResponses"])


@row(LOGIN, "jmap.listen", "jmap.tls")
def first_request(client):
    return lambda: jmap_verdict(client.jmap_calls(["Core/echo", {}]))


@row(REPORT, "jmap.listen")
def session(client):
    client.jmap_account()
    return lambda: http_verdict(client.jmap("GET", "/.well-known/jmap"))


@row(READ, "jmap.listen")
def several_gets(client):
    mine = {"accountId": client.jmap_account()}
    return lambda: jmap_verdict(client.jmap_calls(
        ["Mailbox/get", mine], ["Email/query", mine], ["Thread/get", mine | {"ids": []}]))


@row(CHANGE, "jmap.listen")
def several_sets(client):
    mine = {"accountId": client.jmap_account()}
    return lambda: jmap_verdict(client.jmap_calls(
        *(["Mailbox/set", mine | {"create": {name: {"name": name}}}] for name in "abc")))


@row(CHANGE, "jmap.listen")
def upload(client):
    path = "/jmap/upload/%s" % client.jmap_account()
    return lambda: http_verdict(client.jmap("POST", path, LARGE_MAIL))


@row(BODY, "jmap.listen")
def download(client):
    client.site.add_mail(client.account)
    account = client.jmap_account()
    r = client.jmap_calls(["Email/query", {"accountId": account}], ["Email/get", {
        "accountId": account, "properties": ["blobId"],
        "#ids": {"resultOf": "0", "name": "Email/query", "path": "/ids"}}])
    blob = json.loads(r.data)["methodResponses"][1][1]["list"][0]["blobId"]
    return lambda: http_verdict(client.jmap("GET", "/jmap/download/%s/%s/mail" % (account, blob)))


# ---- the operator's ports

# Each of these listeners has one thread. The requests with tight limits use admin.tls, so that they
# do not queue behind the burst of every_get_route().
@row(READ, "admin.tls")
def get_quota(client):
    return lambda: http_verdict(client.admin("GET", "/accounts/%s/quota" % client.account.name))


@row(CHANGE, "admin.tls")
def set_quota(client):
    return lambda: http_verdict(client.admin("PUT", "/accounts/%s/quota" % client.account.name,
                                             {"storage": 1 << 30}))


@row(REPORT, "admin.listen")
def every_get_route(client):
    routes = client.site.admin.checked("GET", "/openapi.json")["paths"]
    paths = [path.replace("/domains/{name}", "/domains/" + DOMAIN).replace("{domain}", DOMAIN)
             .replace("{name}", client.account.name) for path in routes if "get" in routes[path]]

    def get(path):
        try:
            r = client.admin("GET", path)
        except OSError as e:
            raise AssertionError("%s: %r" % (path, e)) from e
        return verdict(r.status < 500, r.status == 503, (path, r.status, r.data))

    def send():
        with concurrent.futures.ThreadPoolExecutor(len(paths)) as pool:
            return worst(pool.map(get, paths))
    return send


@row(LOCAL, "admin.metrics")
def metrics(client):
    return lambda: worst(http_verdict(client.http("GET", path))
                         for path in ("/healthz", "/metrics"))


@row(LOGIN, "console.listen", "console.tls")
def sign_in(client):
    body = {"name": client.account.name, "password": client.account.password}
    return lambda: http_verdict(client.http("POST", "/api/session", body))


@row(REPORT, "standby.listen")
def hello(client):
    """The empty request is a HELLO. Only an error makes the response begin with field 1."""
    cipher, nonce = AESGCM(client.site.standby_key), os.urandom(12)

    def send():
        r = client.http("POST", "/standby/pull", nonce + cipher.encrypt(nonce, b"", b"request"))
        assert r.status == 200, r.data
        return REFUSED if cipher.decrypt(r.data[:12], r.data[12:], nonce)[:1] == b"\n" else SERVED
    return send
