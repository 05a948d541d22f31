"""JMAP's answers that come bit by bit: downloads, and events."""
import base64
import json
import random
import re
import urllib.parse

import pytest

from lib.jmapc import Events, Jmap, jmap_server  # noqa: F401
from lib.mails import simple_mail
from lib.waiting import wait_until

pytestmark = pytest.mark.tidemark_only

PARTS = (b"From: a@example.org\r\nSubject: parts\r\nMIME-Version: 1.0\r\n"
         b"Content-Type: multipart/mixed; boundary=x\r\n\r\n"
         b"--x\r\nContent-Type: text/plain; charset=iso-8859-1\r\n"
         b"Content-Transfer-Encoding: quoted-printable\r\n\r\nna=EFve =\r\nline\r\n"
         b"--x\r\nContent-Type: application/octet-stream; name=data\r\n"
         b"Content-Transfer-Encoding: base64\r\n\r\nAAECAwQ=\r\n"
         b"--x\r\nContent-Type: message/rfc822\r\n\r\nSubject: inner\r\n\r\ninside\r\n--x--\r\n")


@pytest.fixture
def server(jmap_server):  # noqa: F811
    return jmap_server


@pytest.fixture
def program(server, account):
    p = Jmap(server, account.name, account.password)
    yield p
    p.close()


class Downloads:
    def __init__(self, program):
        session = program.session()
        self.program = program
        self.account = next(iter(session["accounts"]))
        self.template = re.sub(r"^http://[^/]+", "", session["downloadUrl"])

    def get(self, blob, name="x", media="application/octet-stream", account=None, **headers):
        values = {"accountId": account or self.account, "blobId": blob, "name": name,
                  "type": media}
        path = re.sub(r"{(\w+)}", lambda m: urllib.parse.quote(values[m[1]], safe=""),
                      self.template)
        return self.program.request("GET", path, **headers)


def blob_of(c, number):
    """The id of a mail as a blob is that of the mail, with another letter."""
    r = c.okay("FETCH %d (EMAILID)" % number)
    return "B" + str(r.all("FETCH")[0].items["EMAILID"][0])[1:]


def test_mails_and_their_parts(program, c, fill):
    large = simple_mail(subject="large", body="0123456789abcde\r\n" * 200000)
    fill(c, mails=[PARTS, large])
    c.select()
    d, blob = Downloads(program), blob_of(c, 1)
    assert d.get(blob)[::2] == (200, PARTS)
    assert d.get(blob + "-1")[::2] == (200, b"na\xefve line")
    assert d.get(blob + "-2")[::2] == (200, b"\0\1\2\3\4")
    assert d.get(blob + "-3")[::2] == (200, b"Subject: inner\r\n\r\ninside")
    assert d.get(blob_of(c, 2))[::2] == (200, large)
    for bad in (blob + "-4", blob + "-1-1", blob + "-0", blob[:-1], "B" + "0" * 32, "x",
                blob + "-"):
        assert d.get(bad)[0] == 404, bad
    assert d.get(blob, account="A0-999999")[0] == 404


@pytest.mark.parametrize("name, media", (
    ("plan.pdf", "application/pdf"),
    ('a"\r\nX-Evil: 1\r\n\r\n<script>/ö;%', "text/html\r\nX-Evil: 1"),
))
def test_no_name_and_no_mail_become_a_page(program, c, fill, name, media):
    fill(c, mails=[b"Subject: <script>\r\n\r\n<script>alert(1)</script>\r\n"])
    c.select()
    status, headers, _ = Downloads(program).get(blob_of(c, 1), name, media)
    assert status == 200 and "X-Evil" not in headers
    assert headers["Content-Type"] in (media, "application/octet-stream")
    assert headers["X-Content-Type-Options"] == "nosniff"
    assert headers["Content-Security-Policy"].startswith("sandbox")
    kind, _, encoded = headers["Content-Disposition"].partition("; filename*=UTF-8''")
    assert kind.startswith("attachment; ") and urllib.parse.unquote(encoded) == name


def test_a_long_name_keeps_its_end(program, c, fill):
    fill(c, mails=[PARTS])
    c.select()
    status, headers, _ = Downloads(program).get(blob_of(c, 1), "ö" * 2000 + ".pdf")
    assert status == 200
    assert urllib.parse.unquote(headers["Content-Disposition"]).endswith("'" + "ö" * 125 + ".pdf")


def test_ranges(program, c, fill):
    data = random.Random(1).randbytes(700_000)
    mail = PARTS.replace(b"AAECAwQ=", base64.encodebytes(data).replace(b"\n", b"\r\n"))
    fill(c, mails=[mail])
    c.select()
    d, blob = Downloads(program), blob_of(c, 1)
    upload = json.loads(program.request("POST", "/jmap/upload/" + d.account, data)[2])["blobId"]
    for id, whole in ((blob, mail), (blob + "-1", b"na\xefve line"), (blob + "-2", data),
                      (blob + "-3", b"Subject: inner\r\n\r\ninside"), (upload, data)):
        n = len(whole)
        for asked, at, end in (("0-0", 0, 1), ("3-%d" % (n - 3), 3, n - 2), ("-4", n - 4, n),
                               ("%d-" % (n - 2), n - 2, n), ("1-" + "9" * 30, 1, n),
                               ("-9999999", 0, n)):
            status, headers, body = d.get(id, Range="bytes=" + asked)
            assert (status, headers["Content-Range"]) == (206, "bytes %d-%d/%d" % (at, end - 1, n))
            assert body == whole[at:end]
        for outside in ("%d-" % n, "-0"):
            status, headers, _ = d.get(id, Range="bytes=" + outside)
            assert (status, headers["Content-Range"]) == (416, "bytes */%d" % n)
    for odd in ("bytes=0-1,4-5", "bytes=5-1", "bytes=-", "bytes=a-", "lines=1-2", ""):
        status, headers, body = d.get(blob, Range=odd)
        assert (status, body) == (200, mail)
    assert d.get(blob, Range="bytes=0-1", **{"If-Range": headers["ETag"]})[0] == 206
    assert d.get(blob, Range="bytes=0-1", **{"If-Range": '"another"'})[0] == 200
    assert d.get(blob + "-9", Range="bytes=0-1")[0] == 404


def test_events_tell_each_new_state(program, server, account, c, fill):
    e = Events(program)
    first = e.next()["id"]
    fill(c, n=1)
    event = e.next()
    change = json.loads(event["data"])
    (types,) = change["changed"].values()
    assert event["event"] == "state" and change["@type"] == "StateChange"
    assert set(types) == {"Email", "EmailDelivery", "Mailbox", "Thread"}
    (state,) = set(types.values())
    assert event["id"] != first
    # Who was away hears at once that something has changed, and may want to hear just that.
    again = Jmap(server, account.name, account.password)
    e = Events(again, types="Email,Foo", after="state", last=first)
    event = e.next()
    assert list(json.loads(event["data"])["changed"].values()) == [{"Email": state}]
    assert e.answer.read() == b""
    again.close()


def test_only_new_mail_is_a_delivery(program, server, account, c, fill):
    """RFC 8621 1.5: a phone sleeps through flags and moves."""
    fill(c, n=1)
    c.okay("CREATE Later")
    c.select()
    phone = Jmap(server, account.name, account.password)
    everything, deliveries = Events(program), Events(phone, types="EmailDelivery")
    everything.next(), deliveries.next()
    c.okay("STORE 1 +FLAGS (\\Seen)")
    c.okay("MOVE 1 Later")
    (types,) = json.loads(everything.next()["data"])["changed"].values()
    assert "EmailDelivery" not in types
    fill(c, n=1)
    while "EmailDelivery" not in types:
        (types,) = json.loads(everything.next()["data"])["changed"].values()
    assert list(json.loads(deliveries.next()["data"])["changed"].values()) == [
        {"EmailDelivery": types["EmailDelivery"]}]
    phone.close()


def test_browsers_show_a_ticket(program, server, account, c, fill):
    """EventSource sends no password; the ticket is for events alone, and ends with the password."""
    url = program.session()["eventSourceUrl"].partition("&ticket=")
    browser = Jmap(server, account.name, account.password)
    del browser.headers["Authorization"]
    path = "/jmap/events?types=*&closeafter=state&ping=0&ticket="
    assert browser.request("GET", path + url[2][:-1] + "x")[0] == 401
    assert browser.request("GET", "/.well-known/jmap?ticket=" + url[2])[0] == 401
    browser.http.request("GET", path + url[2], headers=browser.headers)
    answer = browser.http.getresponse()
    assert answer.status == 200 and answer.readline().startswith(b"id: ")
    fill(c, n=1)
    assert b"event: state\n" in answer.read()
    server.admin.passwd(account.name, "another")
    browser.close()  # so does the server; the next request opens another connection
    assert browser.request("GET", path + url[2])[0] == 401
    browser.close()


def ticket_path(program):
    ticket = program.session()["eventSourceUrl"].partition("&ticket=")[2]
    return "/jmap/events?types=*&closeafter=state&ping=0&ticket=" + ticket


def test_a_ticket_obeys_the_login_restrictions(server, account):
    def client_at(address):
        return Jmap(server, account.name, account.password, X_Forwarded_For=address,
                    X_Forwarded_Proto="https")

    def status(method, address):
        browser = client_at(address)
        del browser.headers["Authorization"]
        browser.http.request(method, path, headers=browser.headers)
        result = browser.http.getresponse().status
        browser.close()
        return result

    access = "/accounts/%s/access" % account.name
    server.admin.checked("PUT", access, {"networks": ["192.0.2.0/24"]})
    office = client_at("192.0.2.7")
    path = ticket_path(office)
    office.close()
    for method in "GET", "HEAD":
        assert (status(method, "192.0.2.8"), status(method, "198.51.100.1")) == (200, 403)
    failure, = server.admin.checked("GET", "/accounts/" + account.name)["failures"]
    assert (failure["what"], failure["address"]) == ("network", "198.51.100.1")
    server.admin.checked("PUT", access, {"blocked": "Please call us"})
    assert status("GET", "192.0.2.8") == status("HEAD", "192.0.2.8") == 401


def test_a_ticket_does_not_validate_a_wrong_password(program, server, account):
    browser = Jmap(server, account.name, "wrong")
    assert browser.request("GET", "/.well-known/jmap")[0] == 401
    browser.http.request("HEAD", ticket_path(program))
    response = browser.http.getresponse()
    assert (response.status, response.read()) == (200, b"")
    assert browser.request("GET", "/.well-known/jmap")[0] == 401
    browser.close()


@pytest.mark.ci
def test_who_has_gone_is_forgotten(program, server):
    def there():
        return server.admin.metrics()["tidemark_jmap_sessions"]
    e = Events(program)
    e.next()
    wait_until(lambda: there() == 1, limit=20)  # those of other tests may still be going
    program.close()
    e.answer.close()
    wait_until(lambda: there() == 0, limit=20)


def test_what_events_need(program):
    for query in ("", "?types=*&closeafter=never&ping=0", "?types=*&closeafter=no&ping=x"):
        assert program.request("GET", "/jmap/events" + query)[0] == 400
