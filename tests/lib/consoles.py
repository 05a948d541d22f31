"""consoles.py: opens the web console of a test cluster, and fills the cluster with example data."""
import base64
import os
import uuid
from urllib.parse import quote

from lib import imapc
from lib.clusters import Account

PASSWORD = "correct horse battery"
GB = 1 << 30
# What the pages of a user must not contain.
JARGON = (r"(?i)expunge|sieve|queue ID|master user|"
          r"\b(MTA|LMTP|JMAP|SCRAM|UID|node|partition|relay|envelope|token|operator)\b")


def url_of(cluster, node=1):
    return "http://%s/" % cluster.nodes[node]["console"]


def open_as_operator(browser, cluster, node=1):
    """Follows the link that `ops/cluster up` prints."""
    with open(os.path.join(cluster.dir, "console-token")) as f:
        browser.open(url_of(cluster, node) + "#token=" + f.read().strip())
    browser.see("Nodes")


def sign_in(browser, name, password=PASSWORD):
    browser.fill("Email address or account name", name)
    browser.fill("Password", password)
    browser.press("Enter")


def open_as(browser, cluster, name, password=PASSWORD):
    browser.call("Network.clearBrowserCookies")
    browser.open(url_of(cluster))
    sign_in(browser, name, password)
    browser.until("() => document.querySelector('nav.menu')")
    browser.settle()


def page_of(name, tab=""):
    return "#/accounts/" + quote(name, safe="") + tab


def add_domain(cluster, name=None, **limits):
    name = name or "d%s.example" % uuid.uuid4().hex[:8]
    cluster.admin(1).checked("POST", "/domains", {"name": name, **limits})
    return name


def add_account(cluster, name, role=None, keep_days=14, **settings):
    admin, path = cluster.admin(1), "/accounts/" + quote(name, safe="")
    admin.checked("POST", "/accounts", {"name": name, "password": PASSWORD, **settings})
    admin.checked("PUT", path + "/keep-deleted", {"days": keep_days})
    if role:
        admin.checked("PUT", path + "/role", {"role": role})
    return Account(name, PASSWORD, None)


def connect(cluster, account, program="Thunderbird"):
    client = cluster.connect(1)
    client.okay('ID ("name" %s)' % imapc.quote(program))
    client.okay("LOGIN ", imapc.Lit(account.name), " ", imapc.Lit(account.password))
    return client


def deliver(cluster, name, subject, author="ann@example.org", size=10, message_id=None):
    data = "From: %s\r\nSubject: =?utf-8?b?%s?=\r\nMessage-ID: <%s>\r\n\r\n%s" % (
        author, base64.b64encode(subject.encode()).decode(),
        message_id or uuid.uuid4().hex[:10] + "@mail.example", "Some text.\r\n" * (size // 12))
    with cluster.lmtp(2) as lmtp:
        lmtp.lhlo("mx1.example.net")
        sender = author.rpartition("<")[2].rstrip(">")
        assert lmtp.deliver([name], data.encode(), sender)[1][0].code == 250


def expunge(client, folder, numbers="1:*"):
    client.okay("SELECT " + imapc.quote(imapc.utf7(folder)))
    client.okay("STORE %s +FLAGS.SILENT (\\Deleted)" % numbers)
    client.okay("EXPUNGE")


def add_example(cluster):
    """Adds a few customers. Returns the account of one who has lost a message."""
    domain = add_domain(cluster, "harbor-books.example", max_accounts=10, max_storage=50 * GB,
                        default_quota=5 * GB)
    add_domain(cluster, "lindqvist-law.example", max_accounts=25, default_quota=10 * GB)
    add_domain(cluster, "bäckerei-nord.example")
    for name in ("jonas@" + domain, "orders@" + domain, "eva@lindqvist-law.example"):
        add_account(cluster, name)
    add_account(cluster, "former@" + domain, blocked="Left the company")
    mara = add_account(cluster, "mara@" + domain, "domain-admin", quota={"storage": 4 << 20})
    admin = cluster.admin(1)
    admin.checked("POST", "/aliases", {"name": "info@" + domain,
                                       "targets": [mara.name, "jonas@" + domain]})
    admin.checked("POST", "/tokens", {"name": "shop-panel", "rights": "domain:" + domain})
    admin.checked("POST", "/accounts/%s/app-passwords" % mara.name, {"name": "phone"})
    desktop, phone = connect(cluster, mara), connect(cluster, mara, "iPhone Mail")
    for folder, use in (("Trash", " (USE (\\Trash))"), ("Suppliers", "")):
        desktop.okay("CREATE " + folder + use)
        desktop.okay("SUBSCRIBE " + folder)
    deliver(cluster, mara.name, "Spring catalog", "news@paper-mill.example", 1900000)
    deliver(cluster, mara.name, "Delivery on Thursday", "tom@paper-mill.example", 6000)
    deliver(cluster, mara.name, "Invoice 2291 for the October order", "billing@paper-mill.example",
            84000)
    desktop.select("INBOX")
    desktop.okay("MOVE 2 Suppliers")
    desktop.okay("STORE 2 +FLAGS (\\Seen)")
    phone.select("INBOX")
    phone.okay("MOVE 2 Trash")
    expunge(phone, "Trash")
    return mara


def pages_of(account):
    """Returns the fragments of the pages of an operator and of a user, by name."""
    operator = {name: "#/" + name
                for name in ("cluster", "accounts", "mail", "aliases", "domains", "tokens")}
    operator.update(account=page_of(account.name), trace=page_of(account.name, "/mail"),
                    domain="#/domains/" + account.name.partition("@")[2])
    shared = "forwarding", "vacation", "password", "sessions", "security", "audit"
    operator.update({"account-" + name: page_of(account.name, "/" + name) for name in shared})
    return operator, {"me-" + name: "#/me/" + name
                      for name in ("storage", "mail", *shared, "client")}


def visit_pages(browser, cluster, account):
    """Shows each page of the console in turn, and yields its name."""
    operator, user = pages_of(account)
    browser.call("Network.clearBrowserCookies")
    browser.open(url_of(cluster))
    browser.settle()
    yield "login"
    for pages in (operator, user):
        if pages is operator:
            open_as_operator(browser, cluster)
        else:
            open_as(browser, cluster, account.name)
        for name, fragment in pages.items():
            browser.go(fragment)
            browser.settle()
            yield name
