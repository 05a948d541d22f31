"""The console's pages for an identity provider, and a sign-in that changes nodes."""
from collections.abc import Iterator
from pathlib import Path

import pytest

from lib.authenticator import Authenticator
from lib.browser import Browser
from lib.consolec import Console
from lib.consoles import sign_in
from lib.guard_site import Site, User
from lib.waiting import wait_until

pytestmark = pytest.mark.ci
BUTTON = "Sign in with Example ID"


@pytest.fixture(scope="module")
def site() -> Iterator[Site]:
    site = Site()
    yield site
    site.close()


@pytest.fixture
def browser(tmp_path: Path) -> Iterator[Browser]:
    with Browser(tmp_path) as browser:
        yield browser
        assert browser.errors == []


def arrive(site: Site, browser: Browser, rest: str = "#/me/password") -> User:
    user = site.user()
    site.provider.user = {"name": user.name}
    browser.open("http://127.0.0.1:%d/%s" % (site.server.ports["console"], rest))
    return user


def test_waiting_continues_in_the_next_page(site, browser):
    """The other tests rely on this whenever the browser leaves for the provider."""
    arrive(site, browser)
    browser.see(BUTTON)
    browser.until("() => location.protocol === 'about:'"
                  " || new Promise(() => location.assign('about:blank'))")


def test_a_user_without_a_password_sets_up_a_second_factor(site, browser):
    user = arrive(site, browser)
    user.put("", {"password": None})
    site.admin.checked("POST", user.page + "/secure", {})  # so the first response is too old
    browser.see(BUTTON)
    browser.click(BUTTON)
    browser.see("Linked")
    assert browser.run("() => location.search + sessionStorage.length") == "0"
    browser.click("Set up second factor")
    browser.see("To confirm that it is you")
    browser.click("Continue")
    browser.see("Confirmed with Example ID")
    browser.click("Continue")
    browser.see("Scan the QR code")
    app = Authenticator(*browser.texts("dialog code"))
    browser.fill("Code", app.code())
    browser.click("Turn on")
    browser.click("Done")
    browser.see("Recovery codes left")
    browser.click("Sign out")
    browser.click(BUTTON)
    browser.fill("Code", app.code(1))
    browser.press("Enter")
    browser.see(user.name)


def test_a_user_with_a_password_links_the_account(site, browser):
    user = arrive(site, browser, "?code=planted&state=planted#/me/password")
    browser.see("no longer valid")
    browser.click(BUTTON)
    browser.see("must be linked")
    sign_in(browser, user.name, "pw")
    browser.click("Passwords")
    browser.click("Link account")
    browser.fill("Your password", "pw")
    browser.click("Continue")
    browser.see("Your account is linked")
    browser.click("Remove link")
    browser.click("Remove")
    browser.see("The link was removed", BUTTON)


def test_each_step_can_go_to_another_node_and_a_failover_allows_no_replay(make_cluster, site):
    provider, cluster = site.provider, make_cluster()
    for node in cluster.ids():
        with Path(cluster.dir, "node%d" % node, "tidemarkd.yaml").open("a") as f:
            f.write(provider.section(site.server.path("openid-secret")))
        cluster.kill(node)
    for node in cluster.ids():
        cluster.start(node)
    cluster.wait_healthy()
    name = cluster.account().name
    cluster.admin(1).checked("PUT", "/accounts/" + name, {"password": None})
    leader = cluster.owner(name)
    second, first, third = (Console(cluster.port(node, "console"))
                            for node in (leader, *cluster.others(leader)))
    response = provider.response_for(first, name)
    second.call("POST", "/session", response)
    flow = second.copy(third.port).call("POST", "/me/confirmation")
    proof = second.copy(first.port).call("PUT", "/me/confirmation", provider.respond(flow, name))
    cluster.kill(leader)
    wait_until(lambda: second.copy(third.port).status("GET", "/me") == 200)
    second.copy(third.port).call("POST", "/me/app-passwords",
                                 {"name": "phone", "password": proof["confirmation"]})
    assert "already been used" in third.send("POST", "/api/session", response)[1]["error"]
    assert provider.sign_in(first, name, sub="other")[0] == 401
