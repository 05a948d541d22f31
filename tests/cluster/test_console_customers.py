"""The web console as a hoster's customer sees it on a phone: the brand, plain words, and addresses
that stay whole."""
import re
from collections.abc import Iterator
from pathlib import Path

import pytest

from lib import imapc
from lib.authenticator import enroll
from lib.browser import Browser
from lib.client_setup import mail_payload
from lib.consolec import Console
from lib.consoles import JARGON, page_of, sign_in
from lib.guard_site import HAS_SIEVE, MASTER, Site
from lib.managesievec import Sieve
from lib.waiting import wait_until

NAME, HELP = "<b>Harbor</b> Communications", "https://help.example/#/me/storage"
LOGO = '<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 6 1"><circle r="1"/></svg>'
IPV6 = "2a02:8084:d6c0:9d80:b0d4:8c6e:a0b8:d00d"
# Texts of warnings and traces that take an outage or a long time to cause.
RARE_REPORTS = [
    "The account's imap clients were throttled on node 2 today: 9 commands, 0.1 GB, which exceeds "
    "limits.traffic",
    "Node 2 is unreachable, so its sessions and recent activity are missing from this report",
    "INBOX got a new UIDVALIDITY at 10:15: clients will download all messages there again",
    "Incoming messages were deferred: the account's partition is unavailable, from a@b.example; "
    "the MTA retries them (at 10:15)",
    "The last login from ::1 failed at 10:15: the client chose SCRAM, which cannot verify an "
    "application password (remove it from auth.mechanisms), or the password is wrong",
    "submitted for sending; not sent: the relay is unavailable", "Bulwark (JMAP), 192.0.2.7"]
TECHNICAL = JARGON + r"|tidemark |uidvalidity|limits\.|auth\."
# Returns the words of the page that continue on another line.
BROKEN_WORDS = r"""() => {
  const texts = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
  const broken = [], range = new Range();
  while (texts.nextNode()) {
    for (const word of texts.currentNode.data.matchAll(/\S*@\S*|[\w:]+/g)) {
      range.setStart(texts.currentNode, word.index);
      range.setEnd(texts.currentNode, word.index + word[0].length);
      if (range.getClientRects().length > 1) broken.push(word[0]);
    }
  }
  return broken;
}"""
# Returns the colors of a button's text and background, and of a link and the page.
COLORS = """() => {
  const style = selector => getComputedStyle(document.querySelector(selector));
  return [style('.primary').color, style('.primary').backgroundColor, style('main a').color,
          style('body').backgroundColor];
}"""


@pytest.fixture(scope="module")
def site() -> Iterator[Site]:
    site = Site()
    Path(site.server.path("logo.svg")).write_text(LOGO)
    yield site
    site.close()


@pytest.fixture
def phone(tmp_path: Path) -> Iterator[Browser]:
    with Browser(tmp_path) as browser:
        browser.emulate(360)
        yield browser
        assert browser.errors == []


def brand(site: Site, color: str = "#ffee00") -> str:
    return 'brand: {name: "%s", help-url: "%s", color: "%s", logo: "%s"}\n' % (
        NAME, HELP, color, site.server.path("logo.svg"))


def open_sign_in(phone: Browser, site: Site) -> None:
    phone.open("http://%s:%d/" % site.address("console"))
    phone.see("Forgot your password?")


def contrast(*colors: str) -> float:
    """As WCAG 2 defines it."""
    def level(color: str) -> float:
        parts = [int(part) / 255 for part in re.findall(r"\d+", color)]
        linear = [x / 12.92 if x <= 0.04045 else ((x + 0.055) / 1.055) ** 2.4 for x in parts]
        return 0.05 + sum(x * weight for x, weight in zip(linear, (0.2126, 0.7152, 0.0722)))
    return max(map(level, colors)) / min(map(level, colors))


def is_readable(phone: Browser) -> bool:
    colors = phone.run(COLORS)
    return min(contrast(*colors[:2]), contrast(*colors[2:])) >= 4.5


def check_a_domain_administrator(site: Site, phone: Browser) -> None:
    user, boss = site.user(messages=1), site.user()
    boss.put("/role", {"role": "domain-admin"})
    user.imap("SELECT INBOX", "STORE 1 +FLAGS (\\Deleted)", "EXPUNGE")
    user.activate('reject "No";')
    site.admin.checked("POST", user.page + "/secure", {})
    assert site.deliver(user) == 250
    far = Console(site.server.ports["console"], X_Forwarded_For=IPV6, X_Forwarded_Proto="https")
    assert far.try_login(user.name) == 401
    phone.call("Network.clearBrowserCookies")
    open_sign_in(phone, site)
    sign_in(phone, boss.name, "pw")
    phone.see("New account")
    for tab, texts in (("", [IPV6, "A filter could not send"]), ("/mail", ["whether a backup"])):
        phone.go(page_of(user.name, tab))
        phone.see(*texts)
        assert not re.search(TECHNICAL, phone.text()), tab
        assert phone.run(BROKEN_WORDS) == [], tab
    for text in phone.run("async texts => texts.map((await import('./wording.js')).reportText)",
                          RARE_REPORTS):
        assert not re.search(TECHNICAL, text)


@pytest.mark.ci
@pytest.mark.skipif(not HAS_SIEVE, reason="needs Sieve")
def test_a_customer_sees_the_brand_and_plain_words(site: Site, phone: Browser) -> None:
    user, panel = site.user(), Console(site.server.ports["console"]).with_token(site.tokens["all"])
    panel.call("PUT", user.page, {"password": "pw"})
    panel.call("PUT", user.page + "/quota", {"storage": 1 << 30})
    panel.call("POST", user.page + "/app-passwords", {"name": "tablet"})
    user.put("/forwarding", {"to": ["a@b.example", "someone@mail-drop.example"]})
    for login in user.name, user.name + "*" + MASTER:
        site.keep(Sieve(*site.address("sieve"))).login(login, "pw")
    wait_until(lambda: "by sieve" in str(user.get("/audit")))
    with site.reloaded_with(brand(site)):
        open_sign_in(phone, site)
    phone.see("Ask " + NAME)
    assert "token" not in phone.text() and is_readable(phone)
    assert phone.run("() => [document.title, document.querySelector('main a').href]") == [
        "Sign in – " + NAME, HELP]
    phone.until("() => document.querySelector('.brand img').width === 168")
    assert phone.texts(".brand") == [""]  # the logo is a wordmark
    sign_in(phone, user.name, "pw")
    phone.see("An administrator of " + NAME)
    for page, text in (("audit", "storage: 1 GB"), ("password", "tablet"),
                       ("sessions", "Filter editor"), ("security", "mail-drop")):
        phone.go("#/me/" + page)
        phone.see(text)
        phone.settle()
        assert not re.search(JARGON, phone.text()), page
        assert phone.run(BROKEN_WORDS) == [], page
    check_a_domain_administrator(site, phone)


@pytest.mark.slow
@pytest.mark.parametrize("color", ["#ffffff", "#000000", "#ff0000", "#0000ff", "#808080"])
def test_every_color_is_readable_in_both_themes(site: Site, phone: Browser, color: str) -> None:
    with site.reloaded_with(brand(site, color)):
        open_sign_in(phone, site)
    for scheme in "light", "dark", "light":
        phone.emulate(360, scheme=scheme)
        wait_until(lambda: is_readable(phone))
        red, _, blue = map(int, re.findall(r"\d+", phone.run(COLORS)[1]))
        assert (red > blue) == (color == "#ff0000")


@pytest.mark.slow
def test_a_phone_is_set_up_with_a_second_factor(site: Site, phone: Browser, tmp_path: Path) -> None:
    user = site.user()
    app = enroll(Console(site.server.ports["console"]).login(user.name))
    phone.call("Browser.setDownloadBehavior", behavior="allow", downloadPath=str(tmp_path))
    open_sign_in(phone, site)
    sign_in(phone, user.name, "pw")
    phone.see("Lost your phone and your recovery codes? Ask your administrator.")
    phone.fill("Code", app.recovery_codes[0])
    phone.press("Enter")
    phone.click("Menu")
    phone.click("Mail client setup")
    phone.click("Profile with a password")
    phone.fill("Name of the device", "iPhone")
    phone.fill("Your password", "pw")
    phone.press("Enter")
    phone.click("Download profile")
    file = tmp_path / "mail.mobileconfig"
    wait_until(lambda: file.exists() and file.stat().st_size)
    secret = mail_payload(file.read_text())["IncomingPassword"]
    site.keep(imapc.Client(*site.address("imap"))).login(user.name, secret)


# Returns the links of the menu, and of an account's tabs.
PAGE_LINKS = "() => [...document.querySelectorAll('nav a[href^=\"#\"]')].map(a => a.hash)"


@pytest.mark.ci
@pytest.mark.parametrize("role", ["app", "domain-admin", "support", "read"])
def test_no_role_is_offered_what_the_server_refuses(site: Site, tmp_path: Path, role: str) -> None:
    me, blocked, external = site.user(), site.user(), site.user()
    blocked.put("/access", {"blocked": "Unpaid"})
    external.put("", {"password": None})
    site.admin.request("POST", "/domains", {"name": "example.org"})
    password, is_staff = "pw", role in ("domain-admin", "support")
    if is_staff:
        me.put("/role", {"role": role})
    elif role == "app":
        password = site.admin.checked("POST", me.page + "/app-passwords", {"name": "x"})["password"]
    with Browser(tmp_path) as browser:
        browser.open("http://%s:%d/" % site.address("console") +
                     ("#token=" + site.tokens["read"] if role == "read" else ""))
        if role != "read":
            sign_in(browser, me.name, password)
        browser.until("() => document.querySelector('nav.menu')")
        browser.network_log.clear()
        seen, pages = set(), {"#/me/storage"} if role == "app" else {
            page_of(blocked.name), "#/domains/example.org"}
        while pages:
            seen.add(page := pages.pop())
            browser.go(page)
            browser.settle()
            pages |= set(browser.run(PAGE_LINKS)) - seen
        assert [entry for entry in browser.network_log if " 40" in entry[1]] == []

        def offers(name: str, control: str) -> bool:
            browser.go(page_of(name))
            browser.settle()
            return bool(browser.has(control))

        if is_staff:
            assert offers(external.name, "Change quota")
            assert not offers(external.name, "Rename account")
            assert offers(blocked.name, "Unblock account") == (role == "support")
            assert not offers(blocked.name, "Delete account")
            assert not offers(MASTER, "Change quota")
