"""The pages of the web console, used in a browser against a real cluster."""
import json
import os
import pathlib
import re
import shlex
import subprocess
import time

import pytest

from lib import consoles, imapc
from lib.authenticator import Authenticator
from lib.browser import Browser
from lib.clusters import ROOT, Account
from lib.consolec import Console
from lib.consoles import (JARGON, PASSWORD, add_account, add_domain, connect, deliver, expunge,
                          open_as, open_as_operator, page_of, sign_in)
from lib.domain_keys import certificate, dkim_key, selectors
from lib.guard_site import HAS_SIEVE, Site
from lib.managesievec import Sieve
from lib.waiting import wait_until
from tidemark.panels import PANELS

pytestmark = pytest.mark.ci

MARKUP = "<img src=x onerror=alert(1)>"
slow = pytest.mark.slow


@pytest.fixture
def browser(tmp_path):
    with Browser(tmp_path) as b:
        yield b
        assert b.errors == []


@pytest.fixture
def site():
    site = Site()
    yield site
    site.close()


def messages_in(cluster, account, folder="INBOX"):
    client = connect(cluster, account)
    client.okay("SELECT " + imapc.quote(imapc.utf7(folder)))
    return len(client.okay("SEARCH ALL").search())


def can_log_in(cluster, name, password):
    return cluster.connect(2).cmd("LOGIN %s %s" % (name, imapc.quote(password))).status == "OK"


def details(cluster, name):
    return cluster.admin(1).checked("GET", "/accounts/" + name)


def submit(browser, opener, fields, label, within=None):
    """Opens a dialog, fills it in, and waits until it has closed and the page is up to date."""
    browser.click(opener, within)
    for name, value in fields.items():
        browser.fill(name, value)
    browser.click(label)
    browser.until("() => !document.querySelector('dialog form')")
    browser.settle()


def open_site_as(browser, site, role):
    user = site.user()
    user.put("/role", {"role": role})
    browser.open("http://%s:%d/" % site.address("console"))
    sign_in(browser, user.name, "pw")
    browser.see("Sign out")
    return user


def secrets(browser):
    """Returns the values of the dialog that shows them once, and closes it."""
    browser.until("() => document.querySelector('dialog code')")
    values = browser.texts("dialog code")
    browser.click("Done")
    return values


def test_a_customer_is_added_and_restores_a_message_and_changes_the_password(cluster, browser):
    open_as_operator(browser, cluster)
    browser.see("Healthy", "Node 3", "Deliveries")
    assert "token" not in browser.run("() => location.href")
    browser.click("Domains")
    submit(browser, "Add customer domain",
           {"Domain": "first.example", "Email address": "ann", "Password": PASSWORD}, "Add domain")
    assert secrets(browser)[0] == "ann@first.example"
    browser.see("DNS records", "MX")

    ann = Account("ann@first.example", PASSWORD, None)
    deliver(cluster, ann.name, MARKUP)
    expunge(connect(cluster, ann), "INBOX")
    browser.click("Sign out")
    sign_in(browser, ann.name)
    browser.see("Domain administrator")
    browser.click("Where is my mail?")
    browser.see("Choose the account")
    browser.click(ann.name)
    browser.see(MARKUP, "Deleted from INBOX", "Thunderbird")
    browser.click("Restore to INBOX")
    browser.see("Now in INBOX")
    assert messages_in(cluster, ann) == 1

    browser.go("#/me/password")
    browser.fill("Current password", PASSWORD)
    browser.fill("New password", "a newer password")
    browser.fill("Repeat the new password", "a newer password")
    browser.press("Enter")
    browser.see("Your password was changed")
    assert can_log_in(cluster, ann.name, "a newer password")


def set_up_second_factor(browser):
    browser.click("Set up second factor")
    browser.see("Your password will stop working in mail clients")
    browser.fill("Your password", PASSWORD)
    browser.press("Enter")
    browser.see("Scan the QR code")
    assert 150 < browser.run("() => document.querySelector('dialog canvas').offsetWidth") < 300
    app = Authenticator(browser.texts("dialog code")[0])
    browser.fill("Code", app.code())
    browser.press("Enter")
    browser.see("Save your recovery codes")
    app.recovery_codes = secrets(browser)[0].split()
    browser.see("Recovery codes left")
    return app


def test_a_second_factor_is_set_up_and_used_and_removed_by_the_operator(cluster, browser):
    name = add_account(cluster, "joe@" + add_domain(cluster)).name
    open_as(browser, cluster, name)
    browser.click("Passwords")
    app = set_up_second_factor(browser)
    submit(browser, "New application password", {"Name": "phone", "Your password": PASSWORD},
           "Create")
    assert can_log_in(cluster, name, secrets(browser)[0])
    browser.click("Sign out")
    sign_in(browser, name)
    for code, text in (app.wrong_code(), "The code is wrong"), (app.recovery_codes[9], "Sign out"):
        browser.fill("Code", code)
        browser.press("Enter")
        browser.see(text)
    open_as_operator(browser, cluster)
    browser.go(page_of(name, "/password"))
    submit(browser, "Remove second factor", {}, "Remove")
    assert can_log_in(cluster, name, PASSWORD)


@slow
def test_a_role_that_requires_a_second_factor_can_only_set_it_up(make_cluster, browser):
    cluster = make_cluster(partitions=1)
    config = pathlib.Path(cluster.dir, "node1", "tidemarkd.yaml")
    config.write_text(re.sub(r"(console: .*)}", r"\1, require-second-factor: [support]}",
                             config.read_text()))
    url = consoles.url_of(cluster)
    cluster.ops("restart", "--node", 1)
    browser.open(url)
    sign_in(browser, add_account(cluster, "help@" + add_domain(cluster), "support").name)
    browser.see("Set one up to continue")
    assert browser.texts("nav.menu a") == ["Second factor"]
    app = set_up_second_factor(browser)
    assert browser.has("Accounts")
    submit(browser, "New recovery codes", {"Your password": PASSWORD, "Code": app.code(1)},
           "Create")
    code = secrets(browser)[0].split()[0]
    browser.reload()
    submit(browser, "Remove second factor", {"Your password": PASSWORD, "Code": code}, "Remove")
    browser.see("Set one up to continue")


def test_support_secures_an_account_and_its_owner_sees_that(cluster, browser):
    domain = add_domain(cluster)
    eva, desk = add_account(cluster, "eva@" + domain), "desk@" + domain
    add_account(cluster, desk, "support")
    cluster.admin(2).checked("POST", "/accounts/%s/app-passwords" % eva.name, {"name": MARKUP})
    sessions = [cluster.connect(node) for node in cluster.ids()]
    for session in sessions:
        session.login(eva.name, PASSWORD)
    sessions[0].okay("SETACL INBOX %s lr" % desk)
    sessions[0].okay('SETMETADATA INBOX (/shared/vendor/tidemark/keep "1")')
    sessions[0].okay('SETMETADATA "" (/private/vendor/tidemark/jmap/identity/i1 ', imapc.Lit(
        json.dumps({"email": eva.name, "bcc": [{"email": MARKUP}]})), ")")

    open_as(browser, cluster, desk)
    browser.go(page_of(eva.name, "/password"))
    browser.see(MARKUP, "the server's operator")
    assert browser.has("Revoke " + MARKUP) and not browser.has("New application password")
    assert browser.run("() => [...document.querySelectorAll('td')]"
                       ".every(cell => getComputedStyle(cell).display === 'table-cell')")
    browser.click("Overview")
    submit(browser, "Secure this account", {}, "Secure account")
    password, = secrets(browser)
    assert [session.read_response().name for session in sessions] == ["BYE"] * 3
    browser.see("Hidden copies go to " + MARKUP, "Deletes mail after 1 day")
    submit(browser, "Remove Bcc and Reply-To of " + eva.name, {}, "Remove")
    submit(browser, "Stop automatic deletion in INBOX", {}, "Stop")
    browser.see("Paused", "Changed:")
    submit(browser, "Confirm sharing with " + desk, {}, "Confirm")
    wait_until(lambda: not browser.has("Confirm sharing with " + desk))
    submit(browser, "Stop sharing with " + desk, {}, "Stop")
    browser.see("No forwarding, filter")

    open_as(browser, cluster, eva.name, password)
    browser.see(desk + " (support) secured the account")
    browser.click("Security")
    submit(browser, "Secure this account", {"Current password": password}, "Secure account")
    assert can_log_in(cluster, eva.name, secrets(browser)[0])
    browser.settle()
    browser.click("Account changes")
    browser.see(MARKUP, "stopped sharing", "secured their account")
    open_as_operator(browser, cluster, 3)
    browser.click("Audit log")
    browser.see("added the domain " + domain, eva.name + " secured their account")


def test_a_differing_option_is_named_as_in_the_configuration(make_cluster, browser):
    cluster = make_cluster(partitions=1)
    with open(cluster.dir + "/node3/tidemarkd.yaml", "a") as f:
        f.write("quota: {storage: 1G}\n")
    cluster.ops("restart", "--node", 3)
    open_as_operator(browser, cluster)
    browser.see("Healthy", "quota.storage differs: one value on nodes 1, 2; another on node 3")
    browser.see("Space for more mail", "With all nodes", "is lost", "Copies", "The disk of node")


@slow
def test_a_failover_is_visible(cluster, browser):
    cluster.wait_spread()
    open_as_operator(browser, cluster)
    browser.see("Healthy")
    cluster.kill(3)
    browser.see("Node 3 is not responding", "Impact on users")
    browser.see("Node 3 is down", "became the leader")
    command = browser.texts(".notice code")[0]
    assert subprocess.run(shlex.split(command), cwd=ROOT, env=cluster.env).returncode == 0
    browser.see("Node 3 is up", "Node 3 now holds", "The cluster is healthy again")


@slow
@pytest.mark.parametrize("stop", ["kill", "pause"])
def test_the_page_reports_that_its_node_is_gone_and_reconnects(cluster, browser, stop):
    open_as_operator(browser, cluster, 2)
    browser.until("() => !document.querySelector('table').innerText.includes('–')")
    getattr(cluster, stop)(2)
    browser.see("No response from node 2, which serves this page", "Last updated at")
    assert "Healthy" not in browser.text()
    assert browser.run("() => [...document.querySelectorAll('.offline a')].map(a => a.href)") == [
        consoles.url_of(cluster, node) + "#/cluster" for node in (1, 3)]
    browser.click("Domains")
    cluster.heal()
    browser.see("Add customer domain")
    browser.see_no("No response from node 2")


@slow
def test_a_read_only_token_sees_copying_but_no_controls(cluster, browser):
    account = cluster.account()
    made = cluster.admin(1).checked("POST", "/tokens", {"name": account.name, "rights": "read"})
    browser.open(consoles.url_of(cluster) + "#token=" + made["token"])
    browser.see("Read-only access", "Nodes")
    # A real copy of a small partition can finish between two polls.
    browser.run("""() => {
      const real = fetch, moving = [{ partition: 7, from: 1, to: 3, percent: 40 }];
      window.fetch = async (...given) =>
        Response.json({ ...await (await real(...given)).json(), moving });
    }""")
    browser.see("1 partition is being copied", "Partition 7", "40 %")
    browser.reload()
    browser.go(page_of(account.name))
    browser.see("Settings", "No aliases")
    assert browser.texts("main button") == []


@slow
def test_plots_show_the_traffic_of_all_nodes(cluster, browser):
    account = cluster.account()
    open_as_operator(browser, cluster)
    client = cluster.connect(3, account)

    def has_all_lines():
        client.okay("NOOP")
        deliver(cluster, account.name, "load")
        legends = browser.texts(".legend")
        return all(re.search(name + r": (0\.\d*)?[1-9]", legend)
                   for name, legend in zip(("imap", "imap", "delivered"), legends))
    wait_until(has_all_lines, step=0.2)


@slow
def test_rates_and_percentiles_ignore_a_restart(cluster, browser):
    def node(number, sampled, fast, all):
        return {"id": number, "sampled": sampled, "metrics": {
            "m": {"imap": all}, "m_bucket": {"imap": {"0.001": fast, "0.01": all, "+Inf": all}}}}
    pairs = [[node(1, 3000, 60, 110), node(1, 1000, 10, 10)],
             [node(2, 3000, 0, 0), node(2, 1000, 500, 500)], [node(3, 3000, 7, 7), None]]
    open_as_operator(browser, cluster)
    values = [browser.run(
        "async (...given) => (await import('/plots.js')).valuesOf(...given).get('imap')",
        {"metric": "m", "how": how, "by": "service"}, pairs) for how in ("rate", "percentile")]
    assert values == pytest.approx([50, 0.001 + 0.009 * 49 / 50])


@slow
def test_the_page_of_status_draws_all_panels(cluster, browser, tmp_path):
    account, page = cluster.account(), tmp_path / "status.html"
    status = subprocess.Popen([os.path.join(ROOT, "ops", "status"), "--dir", cluster.dir, "--json",
                               "--html", page, "--seconds", "3"], stdout=subprocess.DEVNULL)
    while status.poll() is None:
        deliver(cluster, account.name, "load")
        time.sleep(0.1)
    browser.open(page.as_uri())
    browser.see("3 nodes", "delivered: ", "node 3: ")
    assert browser.texts("figcaption") == [panel.title for panel in PANELS]
    red, green, _ = map(int, re.findall(r"\d+", browser.run(
        "() => [...document.querySelectorAll('.legend li')]"
        ".find(li => li.innerText.startsWith('delivered')).firstChild.style.background")))
    assert green > red


@slow
def test_markup_in_every_field_stays_text(cluster, browser):
    domain = add_domain(cluster)
    account = add_account(cluster, "o'neil&lt=$#?%41@" + domain, "domain-admin")
    folder, program = "<b>it's $(id) `x`", "<i>client</i>"
    client = connect(cluster, account, program)
    client.okay("CREATE " + imapc.quote(folder))
    deliver(cluster, account.name, MARKUP + "\u202egpj.exe", '"<u>Eve" <eve@evil.example>',
            message_id="&lt;'\"@x")
    deliver(cluster, account.name, "W" * 5000)
    deliver(cluster, account.name, "שלום z" + "\u0301" * 80)
    client.select("INBOX")
    client.okay("STORE 1 +FLAGS (<em>)")
    client.okay("MOVE 1:* " + imapc.quote(folder))
    expunge(client, folder, "1")
    open_as(browser, cluster, account.name)
    browser.click("My account")
    browser.click("Passwords")
    submit(browser, "New application password", {"Name": "<s>phone", "Your password": PASSWORD},
           "Create")
    assert secrets(browser)
    browser.click("Vacation reply")
    browser.fill("Message", "</textarea>" + MARKUP)
    browser.click("Save")
    browser.see("Saved")
    browser.emulate(360)
    seen = ""
    for _ in consoles.visit_pages(browser, cluster, account):
        seen += browser.text()
        assert browser.texts("main :is(img[src=x], s, u, em, script, b:not(.legend b))") == []
        assert browser.run("() => document.documentElement.scrollWidth") <= 360
    for text in (MARKUP + "\\u202egpj.exe", folder, program, "<em>", "<s>phone", account.name):
        assert text in seen
    assert "\u202e" not in seen


@slow
@pytest.mark.parametrize("folder", ["-it's $(id); `x` \"y\" !z", "Büro \u202e 2026"])
def test_without_a_kept_copy_the_undelete_command_is_shown(cluster, browser, folder):
    account = add_account(cluster, "o'neil$x@" + add_domain(cluster), keep_days=0)
    client = connect(cluster, account)
    client.okay("CREATE " + imapc.quote(imapc.utf7(folder)))
    client.okay("APPEND %s " % imapc.quote(imapc.utf7(folder)), imapc.Lit("Subject: lost\r\n\r\n"))
    expunge(client, folder)
    open_as_operator(browser, cluster)
    browser.go(page_of(account.name, "/mail"))
    browser.see("Not in any folder", "does not keep deleted messages", "tidemark undelete")
    browser.run("() => { navigator.clipboard.writeText = async text => (window.copied = text); }")
    browser.click("Copy")
    script = 'tidemark() { printf "%s\\n" "$@"; }; ' + browser.until("() => window.copied")
    words = subprocess.run(["bash", "-c", script], capture_output=True, text=True).stdout
    assert account.name + "\n" in words and folder + "\n" in words
    submit(browser, "Start keeping them", {}, "Save")
    browser.see_no("does not keep deleted messages")


@slow
def test_many_messages_are_searched_and_restored_together(cluster, browser):
    domain = add_domain(cluster)
    account = add_account(cluster, "joe@" + domain)
    support = add_account(cluster, "help@" + domain, "support")
    for n in range(30):
        deliver(cluster, account.name, "%s report %d" % ("Weekly" if n % 10 else "Annual", n))
    client = connect(cluster, account)
    client.okay("CREATE Trash (USE (\\Trash))")
    client.select("INBOX")
    client.okay("MOVE 1:* Trash")
    expunge(client, "Trash")
    open_as(browser, cluster, support.name)
    browser.go(page_of(account.name, "/mail"))
    browser.see("The newest 25 of 30 results")
    browser.click("Show more")
    browser.see("Annual report 0")
    browser.fill("Subject, sender, Message-ID or folder", "no such text")
    browser.see("No message matches")
    browser.fill("Subject, sender, Message-ID or folder", "annual REPORT")
    browser.see("3 results")
    submit(browser, "Restore all listed", {}, "Restore all")
    browser.see("3 messages were restored", "3 results", "Now in INBOX")
    assert messages_in(cluster, account) == 3
    browser.click("Accounts")
    submit(browser, "New account", {"Email address": "new@" + domain, "Password": PASSWORD},
           "Create account")
    browser.see("Kept for 14 days")
    assert not browser.has("Delete account") and not browser.has("Change role")


def test_blocking_an_operator_offers_to_revoke_its_tokens(site, browser):
    leaver = site.user()
    leaver.put("/role", {"role": "operator"})
    Console(site.server.ports["console"]).login(leaver.name).call(
        "POST", "/tokens", {"name": "left-behind", "rights": "all"})
    open_site_as(browser, site, "operator")
    browser.go(page_of(leaver.name))
    browser.click("Block account")
    browser.click("Block")
    browser.see("Revoke this token too?", "left-behind")
    assert leaver.get("/tokens")["tokens"]
    browser.click("Revoke")
    browser.see("The account is blocked")
    assert not leaver.get("/tokens")["tokens"]


@slow
def test_an_address_in_an_unknown_domain_needs_a_confirmation(cluster, browser):
    open_as_operator(browser, cluster)
    browser.click("Accounts")
    browser.click("New account")
    browser.fill("Email address", "eva@bakrey.test")
    browser.fill("Password", PASSWORD)
    browser.click("Create account")
    browser.see("This domain does not exist")
    assert "bakrey" not in str(cluster.admin(1).list())
    browser.click("Continue anyway")
    browser.see("The account was created")


@slow
def test_lists_are_paged_and_their_urls_survive_reload_and_back(cluster, browser):
    domain = add_domain(cluster)
    for n in range(60):
        cluster.admin(1).add("user%02d@%s" % (n, domain), None)
    open_as_operator(browser, cluster)
    browser.click("Accounts")
    # The response to the first search arrives only after the user has typed more.
    browser.run("""() => {
      const real = fetch;
      window.fetch = (url, ...more) => (!url.includes('search=user07') ? real(url, ...more)
        : new Promise(resolve => { window.release = () => resolve(real(url, ...more)); }));
    }""")
    browser.fill("Search by name or address", "user07")
    browser.until("() => Boolean(window.release)")
    browser.fill("Search by name or address", domain)
    browser.until("text => location.hash.includes(text)", domain)
    browser.run("() => release()")
    browser.settle()
    assert len(browser.texts("tbody tr")) == 50
    browser.click("Next page")
    browser.see("user59@" + domain)
    browser.reload()
    browser.click("user59@" + domain)
    browser.see("Settings")
    browser.run("() => history.back()")
    browser.see("user50@" + domain)
    browser.run("() => history.back()")
    browser.see("user00@" + domain)
    browser.go("#/accounts/missing")
    browser.see("Not found")
    browser.go("#/accounts/%E0")
    browser.see("Page not found")


@slow
def test_an_administrator_manages_an_account(cluster, browser):
    domain, other = add_domain(cluster), add_account(cluster, "eve@" + add_domain(cluster))
    open_as(browser, cluster, add_account(cluster, "boss@" + domain, "domain-admin").name)
    assert other.name not in browser.text() and not browser.has("Cluster")
    browser.click("New account")
    browser.fill("Email address", "joe")
    browser.click("Generate")
    browser.fill("Storage quota", "2")
    browser.click("Create account")
    browser.see("Enter a size with a unit")
    browser.fill("Storage quota", "1,5 GB")
    browser.click("Create account")
    name, password, _ = secrets(browser)
    assert name == "joe@" + domain and can_log_in(cluster, name, password)
    submit(browser, "Change quota", {"Messages": "1,000"}, "Save")
    quota = details(cluster, name)["quota"]
    assert (quota["storage"]["limit"], quota["messages"]["limit"]) == (3 << 29, 1000)
    assert not quota["mailboxes"]["own"]
    submit(browser, "Block account", {"Reason": MARKUP}, "Block")
    browser.see("1 warning", "The account is blocked: " + MARKUP)
    browser.click("Unblock account")
    browser.see("no longer blocked")
    submit(browser, "Change password", {"Password": PASSWORD}, "Set password")
    assert can_log_in(cluster, name, PASSWORD)
    browser.go(page_of(name, "/sessions"))
    submit(browser, "End all sessions", {}, "End sessions")
    browser.go(page_of(name))
    submit(browser, "New alias", {"Alias": "sales"}, "Create alias")
    submit(browser, "Rename account", {"New name": "joseph"}, "Rename")
    browser.see("Former name", "sales@" + domain)
    submit(browser, "Release " + name, {}, "Release")
    name = "joseph@" + domain
    assert details(cluster, name)["former_names"] == []
    submit(browser, "Edit sales@" + domain, {"Deliver to": name + "\nboss@" + domain}, "Save")
    submit(browser, "Delete sales@" + domain, {}, "Delete alias")
    browser.see("No aliases")
    submit(browser, "Change role", {"Role": "domain-admin"}, "Save")
    assert details(cluster, name)["role"] == "domain-admin"
    deliver(cluster, name, "one")
    browser.reload()
    browser.click("Delete account")
    browser.see("is deleted with 1 message")
    browser.click("Delete account")
    browser.see("The name does not match")
    browser.type(name)
    browser.press("Enter")
    browser.see("The account was deleted")
    assert cluster.admin(1).request("GET", "/accounts/" + name)[0] == 404
    for fragment in (page_of(other.name), page_of(other.name, "/mail"),
                     "#/domains/" + other.name.partition("@")[2]):
        browser.go(fragment)
        browser.see("This could not be loaded")


@slow
def test_a_refusal_names_the_role_of_an_account(cluster, browser):
    administrator = add_account(cluster, "ann@" + add_domain(cluster), "domain-admin")
    open_as(browser, cluster, administrator.name)
    browser.click("New account")
    browser.fill("Email address", "bob@" + add_domain(cluster))
    browser.fill("Password", PASSWORD)
    browser.click("Create account")
    browser.see("Your role is restricted to the accounts of a different domain")


@slow
def test_a_domain_administrator_manages_keys(cluster, browser):
    domain = add_domain(cluster)
    open_as(browser, cluster, add_account(cluster, "boss@" + domain, "domain-admin").name)
    browser.go("#/domains/" + domain)
    for state in "Signs mail", "Waiting for activation":
        browser.click("New key")
        browser.see(state, "v=spf1", "v=DKIM1", "v=DMARC1")
    submit(browser, "Activate " + selectors(cluster.admin(1), domain)["next"], {}, "Activate key")
    browser.see("Retired")
    submit(browser, "Import key", {"Selector": "moved", "Private key": dkim_key()[0]}, "Import")
    browser.see("moved._domainkey")
    assert "The operator publishes" not in browser.text()
    body = certificate("*." + domain)
    submit(browser, "Upload certificate",
           {"Certificate and chain": body["certificate"], "Private key": body["key"]}, "Upload")
    submit(browser, "Delete *." + domain, {}, "Delete certificate")
    browser.see("There are no certificates.")


@slow
def test_the_operator_manages_a_domain(cluster, browser):
    admin = cluster.admin(1)
    open_as_operator(browser, cluster)
    browser.click("Domains")
    browser.click("Add customer domain")
    browser.fill("Domain", "Müller.example")
    browser.fill("Email address", "a b")
    browser.fill("Password", PASSWORD)
    browser.click("Add domain")
    browser.see("The domain was added, but")
    browser.fill("Email address", "ann")
    browser.click("Add domain")
    assert secrets(browser)[0] == "ann@müller.example"
    browser.see("müller.example", "DNS records", "The operator publishes", "v=spf1 a")
    path = "/domains/xn--mller-kva.example"
    submit(browser, "Change limits", {"Maximum number of accounts": "5", "Default quota": "1g"},
           "Save")
    submit(browser, "Change catch-all",
           {"Deliver mail for unknown addresses to": "ann@müller.example"}, "Save")
    submit(browser, "Suspend", {"While it is suspended": "defer"}, "Suspend")
    domain = admin.checked("GET", path)
    assert [domain[key] for key in ("max_accounts", "default_quota", "state", "mail")] == [
        5, 1 << 30, "suspended", "defer"] and domain["catch_all"]
    browser.click("Resume")
    browser.see("active again")
    submit(browser, "New token", {"Name": "panel"}, "Create token")
    token, = secrets(browser)
    browser.click("Sign out")
    browser.click("Other ways to sign in")
    browser.type(token)
    browser.press("Enter")
    browser.click("Domain")
    browser.see("Domain administrator", "DNS records")
    assert not browser.has("Suspend") and not browser.has("Passwords")
    open_as_operator(browser, cluster)
    browser.click("API tokens")
    submit(browser, "Revoke panel", {}, "Revoke")
    assert "panel" not in json.dumps(admin.checked("GET", "/tokens"))
    browser.go("#" + path)
    submit(browser, "Delete domain", {"Type müller.example to confirm": "müller.example"},
           "Delete domain")
    browser.see("The domain was deleted")
    assert admin.request("GET", path)[0] == 404


@slow
def test_accounts_are_found_by_either_spelling_of_their_domain(cluster, browser):
    add_domain(cluster, "bücher.example")
    add_account(cluster, "ann@xn--bcher-kva.example")
    open_as_operator(browser, cluster)
    browser.go("#/domains/xn--bcher-kva.example")
    submit(browser, "New account", {"Email address": "bob", "Password": PASSWORD}, "Create account")
    browser.see("bob@bücher.example")
    browser.click("Accounts")
    for text, name in (("Ann@Bücher.example", "ann@xn--bcher-kva.example"),
                       ("bob@xn--bcher-kva.example", "bob@bücher.example")):
        browser.fill("Search by name or address", text)
        wait_until(lambda: browser.texts("tbody a") == [name])


@slow
def test_a_user_manages_their_account(cluster, browser):
    account = add_account(cluster, "joe@" + add_domain(cluster))
    deliver(cluster, account.name, "large", size=300000)
    browser.call("Emulation.setTimezoneOverride", timezoneId="America/New_York")
    browser.open(consoles.url_of(cluster) + "#/me/client")
    sign_in(browser, account.name, "wrong")
    browser.until("() => document.querySelector('.notice.bad')")
    sign_in(browser, account.name)
    browser.see("Incoming mail (IMAP)")
    assert not browser.has("Accounts")
    browser.click("Overview")
    browser.see("INBOX", "293 KB")
    browser.click("Forwarding")
    browser.see("This server cannot forward mail")

    browser.click("Vacation reply")
    browser.click("Send a vacation reply")
    browser.fill("First day", "2090-07-01")
    browser.fill("Last day", "2090-07-14")
    browser.fill("Message", "Away")
    browser.click("Save")
    browser.see("Scheduled")
    stored = browser.run("async () => (await fetch('api/me/vacation')).json()")
    assert stored["fromDate"] == "2090-07-01T04:00:00Z"
    assert stored["toDate"] == "2090-07-15T04:00:00Z"
    assert browser.run("() => document.querySelector('[name=toDate]').value") == "2090-07-14"

    browser.click("Passwords")
    for label in ("Current password", "New password", "Repeat the new password"):
        browser.fill(label, "not the old password")
    browser.press("Enter")
    browser.until("() => document.querySelector('form .notice.bad')")
    submit(browser, "New application password", {"Name": "phone", "Your password": PASSWORD},
           "Create")
    secret, = secrets(browser)
    open_as(browser, cluster, account.name, secret)
    browser.click("Passwords")
    browser.see("You signed in with an application password")
    assert not browser.has("Change password") and not browser.has("New application password")
    open_as(browser, cluster, account.name)
    browser.click("Passwords")
    submit(browser, "Revoke phone", {}, "Revoke")
    assert not can_log_in(cluster, account.name, secret)

    client = connect(cluster, account, "Evolution")
    browser.click("Sessions")
    browser.see("This browser", "Signed in until", "Evolution", "Recent logins")
    assert "Node" not in browser.texts("th")
    submit(browser, "Sign out everywhere", {}, "Sign out everywhere")
    browser.see("You were signed out everywhere")
    with pytest.raises((imapc.Closed, ConnectionError)):
        wait_until(lambda: client.cmd("NOOP") is None)
    sign_in(browser, account.name)
    browser.see("Recent logins")
    cluster.admin(1).passwd(account.name, "changed by support")
    browser.click("Overview")
    browser.see("Your session has ended")


@slow
def test_scopes_are_set_in_the_console(site, browser):
    user = site.user()
    open_site_as(browser, site, "operator")
    browser.go(page_of(user.name))
    submit(browser, "Change scope", {"Scope": "no-send"}, "Save")
    browser.see("Everything except sending")
    browser.go(page_of(user.name, "/password"))
    for name, fields in ("phone", {}), ("printer", {"Allowed use": "send-only"}):
        submit(browser, "New application password", {"Name": name, **fields}, "Create")
        assert secrets(browser)
    browser.see("Only sending (SMTP)")
    assert [app["scope"] for app in user.get()["app_passwords"]] == ["all", "send-only"]


@pytest.mark.skipif(not HAS_SIEVE, reason="needs Sieve")
def test_names_with_dot_segments_can_be_removed(site, browser):
    user, app, folder = site.user(), ".", "x/../../../a+b"
    user.imap("CREATE " + folder, 'SETMETADATA %s (/shared/vendor/tidemark/keep "1")' % folder)
    sieve = site.keep(Sieve(*site.address("sieve")))
    sieve.login(user.name, "pw")
    sieve.okay("PUTSCRIPT", "..", "discard;")
    site.admin.checked("POST", user.page + "/app-passwords", {"name": app})
    browser.open("http://%s:%d/" % site.address("console"))
    sign_in(browser, user.name, "pw")
    browser.click("Security")
    submit(browser, "Delete filter ..", {}, "Delete")
    submit(browser, "Stop automatic deletion in " + folder, {}, "Stop")
    browser.see("No forwarding, filter")
    browser.go("#/me/password")
    submit(browser, "Revoke " + app, {}, "Revoke")
    assert user.get("/app-passwords") == {"app_passwords": []}
    assert ".." not in site.server.wait_log("/retention/")  # nginx would resolve such a path.


@pytest.mark.skipif(not HAS_SIEVE, reason="needs Sieve")
def test_a_user_and_support_share_the_account_pages(site, browser):
    user, support = site.user(messages=1), site.user()
    support.put("/role", {"role": "support"})
    site.admin.checked("POST", "/aliases", {"name": "orders@example.org", "targets": [user.name]})
    user.imap("SELECT INBOX", "MOVE 1 Trash")
    browser.open("http://%s:%d/" % site.address("console"))
    sign_in(browser, user.name, "pw")
    browser.click("Where is my mail?")
    browser.click("Restore to INBOX")
    browser.see("From Ann Sender", "Now in INBOX", "by you")
    assert not re.search(JARGON, browser.text())
    browser.click("Forwarding")
    browser.fill("Forward to", "far")
    browser.click("Save")
    browser.see("must have the form")
    browser.fill("Forward to", "far@outside.example")
    browser.click("Keep a copy in this account")
    browser.click("Save")
    browser.see("Stop forwarding")
    assert site.deliver(user) == 250 and len(site.relay.take()) == 1 and user.used() == 1

    browser.click("Sign out")
    sign_in(browser, support.name, "pw")
    browser.fill("Search by name or address", "orders@")
    browser.see("has the alias orders@example.org")
    browser.click(user.name)
    browser.see("is forwarded to far@outside.example, and no copy is kept")
    browser.click("Review")
    browser.see("Your role cannot set up forwarding")
    submit(browser, "Stop forwarding", {}, "Stop forwarding")
    browser.go(page_of(user.name, "/vacation"))
    browser.click("Send a vacation reply")
    browser.fill("Message", "Off sick")
    browser.click("Save")
    browser.see("The vacation reply was saved")
    assert site.deliver(user) == 250 and user.used() == 2
    reply, = site.relay.take()
    assert b"Off sick" in reply.data


def test_a_canceled_request_still_shows_its_password(site, browser):
    """The review has the fields of 0.14.0, as during an upgrade."""
    user = site.user()
    user.share_inbox(open_site_as(browser, site, "support"), "lr")
    browser.run("""() => {
      const real = fetch;
      const held = new Promise(resolve => { window.release = resolve; });
      window.fetch = async (url, options) => {
        const response = await real(url, options);
        if (url.endsWith('/secure')) await held;
        if (!url.endsWith('/review')) return response;
        const { paused, signatures, shares, ...rest } = await response.json();
        return Response.json({ ...rest, shares: shares.map(({ paused_folders, ...s }) => s) });
      };
    }""")
    browser.go(page_of(user.name))
    browser.click("Secure this account")
    browser.click("Secure account")
    browser.press("Escape")
    browser.until("() => !document.querySelector('dialog')")
    browser.run("() => release()")
    password, = secrets(browser)
    with imapc.Client(*site.address("imap")) as client:
        client.login(user.name, password)
    browser.see("Shared with")


def test_securing_warns_of_a_standby_that_is_behind(site, browser):
    user = site.user()
    open_site_as(browser, site, "operator")
    browser.run("""() => {
      const original = fetch;
      window.fetch = async (url, options) => url.endsWith('/standby')
        ? Response.json({ state: 'absent', synced_ms: 1, lag_ms: 60000 }) : original(url, options);
    }""")
    browser.go(page_of(user.name))
    submit(browser, "Secure this account", {}, "Secure account")
    secrets(browser)
    browser.see("The standby does not have this change yet")


def test_editing_an_alias_keeps_its_deleted_targets(site, browser):
    kept, deleted = site.user(), site.user()
    page = "/aliases/team@example.org"
    site.admin.checked("POST", "/aliases", {"name": "team@example.org",
                                            "targets": [kept.name, deleted.name]})
    site.admin.delete(deleted.name)
    open_site_as(browser, site, "operator")
    browser.go("#/aliases")
    browser.see(deleted.name, "Deleted")
    submit(browser, "Edit team@example.org", {}, "Save")
    assert site.admin.checked("GET", page)["deleted_targets"] == [deleted.name]
    browser.click("Edit team@example.org")
    browser.click("Keep the deleted accounts")
    browser.click("Save")
    wait_until(lambda: site.admin.checked("GET", page)["deleted_targets"] == [])


@pytest.mark.skipif(not HAS_SIEVE, reason="needs Sieve")
def test_the_pages_show_what_cannot_send(site, browser):
    user = site.user()
    user.put("/forwarding", {"to": ["far@outside.example"]})
    user.put("/vacation", {"isEnabled": True, "textBody": "Away"})
    user.put("/access", {"blocked": "Call us", "pause_forwarding": True})
    open_site_as(browser, site, "operator")
    for tab in "/forwarding", "/vacation":
        browser.go(page_of(user.name, tab))
        browser.settle()
        browser.see("Paused while the account is blocked")
        assert "Paused" in browser.texts("section .badge")
    user.put("/access", {"blocked": None, "scope": "no-send"})
    browser.click("Sign out")
    sign_in(browser, user.name, "pw")
    browser.click("Forwarding")
    browser.see("may not send mail")
    assert browser.has("Stop forwarding") and not browser.has("Save")


@slow
def test_dialogs_work_with_the_keyboard(cluster, browser):
    def focused():
        return browser.run("() => (e => e.ariaLabel ?? e.labels?.[0]?.innerText ?? e.innerText)"
                           "(document.activeElement)")

    def tab_to(label):
        for _ in range(40):
            browser.press("Tab")
            if focused() == label:
                return
        pytest.fail("Tab does not reach " + label)
    account = cluster.account()
    open_as_operator(browser, cluster)
    browser.go(page_of(account.name))
    browser.settle()
    assert focused() == account.name
    tab_to("Change quota")
    browser.press("Enter")
    assert focused() == "Storage"
    browser.press("Escape")
    wait_until(lambda: focused() == "Change quota" and not browser.texts("dialog"))
    browser.press("Enter")
    browser.type("5 GB")
    browser.press("Enter")
    browser.see("of 5 GB")
    assert focused() == "Change quota"
    browser.click("Sessions")
    browser.see("Recent logins")
    tab_to("End all sessions")
    browser.press("Enter")
    assert focused() == "Cancel"


@slow
def test_every_page_fits_a_phone_and_labels_its_controls(cluster, browser):
    account = consoles.add_example(cluster)
    browser.emulate(340, scheme="dark")
    for name in consoles.visit_pages(browser, cluster, account):
        assert browser.run("() => document.documentElement.scrollWidth") <= 340, name
        assert browser.texts(".failure") == [], name
        if name.startswith("me-"):
            assert not re.search(JARGON, browser.texts("main")[0]), name
        assert not re.search(r"undefined|NaN|\bnull\b|\[object", browser.text()), name
        assert browser.run(
            "() => [...document.querySelectorAll('a, button, input, select, textarea')]"
            ".filter(e => !(e.hidden || e.ariaLabel || e.labels?.length || e.textContent))"
            ".map(e => e.outerHTML)") == [], name
    browser.click("Menu")
    browser.click("My account")
    browser.see("Storage by folder")


@slow
def test_the_list_shows_who_has_a_role(cluster, browser):
    plain, staff = cluster.account().name, cluster.account().name
    cluster.admin(1).checked("PUT", "/accounts/%s/role" % staff, {"role": "support"})
    open_as_operator(browser, cluster)
    browser.click("Accounts")
    browser.fill("Filter by role", "true")
    for _ in range(2):
        browser.see(staff, "Support")
        browser.see_no(plain)
        browser.reload()
    browser.fill("Filter by role", "")
    browser.fill("Search by name or address", plain)
    browser.until("name => document.querySelector('tbody')?.innerText.includes(name)", plain)
