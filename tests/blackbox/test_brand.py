"""The options `brand`, in the console, the authenticator app and the server's messages
(docs/console.md). tests/cluster/test_console_customers.py checks the pages."""
import base64
import email
import email.policy
import os
import subprocess
from collections.abc import Iterator
from pathlib import Path
from urllib.parse import parse_qs, unquote, urlsplit

import pytest

from console_users import console
from lib.guard_site import HAS_SIEVE, Site
from lib.server import binary
from lib.waiting import wait_until

pytestmark = pytest.mark.tidemark_only

NAME, HELP = "Müller & <Co>: Mail, 100%", "https://example.org/help?a=1&b=2"
SVG = b'<svg xmlns="http://www.w3.org/2000/svg"/>'


@pytest.fixture(scope="module")
def site() -> Iterator[Site]:
    site = Site()
    text = Path(site.server.config).read_text()
    site.reload(text.replace("\nauth: {", "\nauth: {notify-owner: true, ") +
                'quota-warnings: {percent: 50}\n'
                'brand: {name: "%s", color: "#FFcc00", help-url: "%s", logo: "%s"}\n'
                % (NAME, HELP, site.server.path("logo.svg")))
    yield site
    site.close()


def check(folder: Path, option: str) -> "subprocess.CompletedProcess[str]":
    (folder / "c").write_text("data: %s\nbrand:\n  %s\n" % (folder / "data", option))
    return subprocess.run([binary(), "--config", folder / "c", "--check"], capture_output=True,
                          text=True)


def test_the_brand_is_public_and_survives_a_bad_logo(site: Site) -> None:
    site.server.wait_log("cannot show brand.logo")
    logo, c = Path(site.server.path("logo.svg")), console(site)
    brand = {"name": NAME, "color": "#FFcc00", "help_url": HELP, "logo": None,
             "provider": "Example ID"}
    assert c.send("GET", "/brand.json")[1] == brand
    logo.write_bytes(SVG)
    assert c.send("GET", "/brand.json")[1] == {
        **brand, "logo": "data:image/svg+xml;base64," + base64.b64encode(SVG).decode()}
    logo.write_bytes(b"x" * (128 * 1024 + 1))
    assert c.send("GET", "/brand.json")[1] == brand
    logo.unlink()
    os.mkfifo(logo)
    assert c.send("GET", "/brand.json")[1] == brand
    logo.unlink()
    assert c.send("POST", "/brand.json")[0] == 405


@pytest.mark.parametrize("option, status", [
    ('color: "red"', 1), ('color: "#12345g"', 1), ("color: #123456", 1),
    ('name: "a\\r\\nBcc: b"', 1), ("name: " + "x" * 65, 1), ('help-url: "javascript:alert(1)"', 1),
    ('help-url: "https://a\\nb"', 1), ("logo: /etc/tidemark/admin-token", 1), ("logo: a.png", 1),
    ("logo: /missing/logo.png", 0)])
def test_a_bad_value_is_reported(tmp_path: Path, option: str, status: int) -> None:
    done = check(tmp_path, option)
    assert bool(done.returncode) == status and "brand." + option.partition(":")[0] in done.stderr


@pytest.mark.parametrize("name, content, is_image", [
    ("a.svg", b"\xef\xbb\xbf" + SVG, True), ("a.svg", b"<svg/>", False), ("a.png", SVG, False),
    ("a.svg", b"\x89PNG\r\n", False), ("a.PNG", b"\x89PNG\r\n", True),
    ("a.png", b"\xff\xd8\xff\xe0", True), ("a.webp", b"RIFF\0\0\0\0WEBP", True)])
def test_a_logo_that_no_browser_shows_is_reported(tmp_path: Path, name: str, content: bytes,
                                                  is_image: bool) -> None:
    (tmp_path / name).write_bytes(content)
    assert ("brand.logo" in check(tmp_path, "logo: %s" % (tmp_path / name)).stderr) != is_image


def test_the_authenticator_app_shows_the_name(site: Site) -> None:
    user = site.user()
    begun = console(site).login(user.name).call("POST", "/me/second-factor", {"password": "pw"})
    uri, issuer = urlsplit(begun["uri"]), NAME.replace(":", " ")
    assert unquote(uri.path).split(":") == ["/" + issuer, user.name]
    assert parse_qs(uri.query) == {"secret": [begun["secret"]], "issuer": [issuer]}


def test_each_message_of_the_server_has_the_name_and_the_help_link(site: Site) -> None:
    user = site.user(messages=1)
    user.put("", {"password": "pw"})
    user.put("/quota", {"messages": 8})
    subjects = {"Your password was reset", "Your mailbox is 50% full"}
    if HAS_SIEVE:
        user.activate("wrong;")
        subjects.add("Error in your mail filter")
    for _ in range(3):
        assert site.deliver(user) == 250
    wait_until(lambda: user.used() == 4 + len(subjects))
    mails = [email.message_from_bytes(items["BODY[]"], policy=email.policy.default)
             for _, items in user.imap("SELECT INBOX", "FETCH 1:* BODY.PEEK[]").fetches()]
    own = [mail for mail in mails if mail["Auto-Submitted"]]
    assert {mail["Subject"] for mail in own} == subjects
    for mail in own:
        assert [each.display_name for each in mail["From"].addresses] == [NAME]
        assert mail.get_content().splitlines()[-3:] == ["-- ", NAME, "Help: " + HELP]
