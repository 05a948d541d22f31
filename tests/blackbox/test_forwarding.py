"""An account's forwarding, and the vacation reply as staff set it."""
import email.utils
import json
import time

import pytest

from console_users import console, signed_in, tool
from lib import imapc, traces
from lib.backups import Place
from lib.consolec import Console
from lib.guard_site import BLOCK, HAS_SIEVE, NUMBERS
from lib.lmtpc import Lmtp
from lib.mails import simple_mail
from lib.mtas import Postfix, replaced
from lib.ports import free_ports
from lib.server import Server, binary
from lib.waiting import wait_until
from tidemark.configuration import Configuration

pytestmark = [pytest.mark.tidemark_only, pytest.mark.skipif(not HAS_SIEVE, reason="needs Sieve")]

FAR, OTHER, SENDER = "far@outside.example", "other@outside.example", "ann@example.com"


@pytest.fixture
def user(site):
    site.relay.reset()
    return site.user()


def forward(user, *to, copy=False):
    user.put("/forwarding", {"to": to, "keep_copy": copy})


def message(user, subject="", age=0):
    received = "Received: by mx id 1;\r\n %s (UTC)\r\n" % email.utils.formatdate(time.time() - age)
    return received.encode() + simple_mail("%s%d" % (subject, next(NUMBERS)), to=user.name)


def deliver(user, mail=None, sender=SENDER):
    """Returns the LMTP status, and the recipients that the relay has accepted."""
    with Lmtp(*user.site.address("lmtp")) as m:
        m.lhlo()
        code = m.deliver([user.name], mail or message(user), sender)[1][0].code
    user.sent = user.site.relay.take()
    return code, [to for mail in user.sent for to in mail.recipients]


def folders(user):
    return {f["name"]: f["messages"] for f in user.get()["folders"] if f["messages"]}


def unused_relay():
    return ('partitions: 4\nsieve: {enabled: true}\nsending: {relay: "smtp://127.0.0.1:%d"}\n'
            % free_ports(1)[0])


def last_step(user):
    return user.get("/trace")["mails"][0]["steps"][-1]["text"]


def test_with_and_without_a_copy(user):
    def command(*words):
        return json.loads(tool(user.site, "account", "forward", user.name, *words).stdout)

    command(FAR, "o'neil@bücher.example", FAR.upper())
    mail = message(user)
    assert deliver(user, mail) == (250, [FAR, "o'neil@xn--bcher-kva.example"])
    assert user.sent[0].sender == SENDER and user.sent[0].data.endswith(mail)
    assert last_step(user).startswith("arrived in INBOX, forwarded to " + FAR)
    command(FAR, "--no-copy")
    assert command() == {"to": [FAR], "keep_copy": False, "available": True}
    assert "to %s without a copy" % FAR in tool(user.site, "account", "show", user.name).stdout
    assert deliver(user, sender="") == (250, [FAR]) and user.sent[0].sender == ""
    wait_until(lambda: last_step(user) == "forwarded to %s without keeping a copy" % FAR)
    assert user.used() == 1
    command("--off")
    assert deliver(user) == (250, []) and user.used() == 2


def test_with_a_script_and_a_vacation_reply(user):
    user.imap("CREATE Work")
    actions = {"work": 'fileinto "Work"', "bin": 'fileinto "Trash"', "drop": "discard",
               "same": 'redirect "%s"' % FAR, "more": 'redirect "%s"' % OTHER}
    user.activate("".join('if header :contains "subject" "%s" { %s; }' % rule
                          for rule in actions.items()))
    forward(user, FAR)
    assert {subject: deliver(user, message(user, subject))[1] for subject in actions} == {
        "work": [FAR], "bin": [], "drop": [], "same": [FAR], "more": [OTHER, FAR]}
    wait_until(lambda: "redirected to %s by the filter \"mine\", line 1; forwarded to %s without"
               % (OTHER, FAR) in tool(user.site, "trace", user.name).stdout)
    signed_in(user.site, "support").call("PUT", user.page + "/vacation",
                                         {"isEnabled": True, "textBody": "Away"})
    assert deliver(user) == (250, [FAR, SENDER]) and b"Away" in user.sent[1].data
    assert folders(user) == {"Work": 1, "Trash": 1}


def test_a_message_that_cannot_be_forwarded_is_not_lost(user):
    relay, mail = user.site.relay, message(user)
    forward(user, FAR, OTHER)
    relay.answers[OTHER] = "451 later"
    assert deliver(user, mail) == (451, [FAR])
    relay.answers.clear()
    assert deliver(user, mail) == (250, [OTHER]) and user.used() == 0
    relay.answers[OTHER] = "550 unknown"
    assert deliver(user) == (250, [FAR]) and user.used() == 1
    relay.greeting = "421 down"
    assert deliver(user) == (451, [])
    assert deliver(user, message(user, age=3600)) == (250, []) and user.used() == 2
    assert "forwarding" in [warning["what"] for warning in user.get()["odd"]]
    own = console(user.site).login(user.name)
    assert own.get("/me")["forwarding"]["last_failure"]
    assert "could not be forwarded" in json.dumps(own.get("/me/trace"))


def test_who_may_change_it(user):
    page, body = user.page + "/forwarding", {"to": [FAR]}
    secret = user.site.admin.checked("POST", user.page + "/app-passwords", {"name": "phone"})
    phone = console(user.site).login(user.name, secret["password"])
    support, neighbor, manager = (signed_in(user.site, role)
                                  for role in ("support", "user", "domain-admin"))
    assert [phone.status("PUT", "/me/forwarding", body), support.status("PUT", page, body),
            neighbor.status("PUT", page, body), neighbor.status("GET", page)] == [403] * 4
    with imapc.Client(*user.site.address("imap")) as c:
        c.login(user.name, "pw")
        assert c.cmd('SETMETADATA "" (/shared/vendor/tidemark/sending/forwarding "x")'
                     ).status == "NO"
    console(user.site).login(user.name).call("PUT", "/me/forwarding", body)
    assert phone.status("DELETE", "/me/forwarding") == 403
    assert support.get(page) == {"to": [FAR], "keep_copy": True, "available": True}
    support.call("DELETE", page)
    assert deliver(user) == (250, [])
    with user.site.restricted(user.name, BLOCK):
        assert manager.status("PUT", page, body) == 403
    manager.call("PUT", page, body)
    user.recreate()
    assert deliver(user) == (250, [])


def test_invalid_addresses(user):
    for to in (FAR, [1], [""], ["joe"], ['a";discard;"@x.example'], [FAR + "\n" + OTHER],
               ["a@[127.0.0.1]"], [user.name.upper()], ["%d%s" % (n, FAR) for n in range(5)]):
        assert user.site.admin.request("PUT", user.page + "/forwarding", {"to": to})[0] == 400, to


def test_the_vacation_command(user, monkeypatch):
    def command(*words):
        return tool(user.site, "account", "vacation", user.name, *words)

    monkeypatch.setenv("TZ", "EST5")
    command("--message", "Away", "--last-day", "2090-07-14")
    assert json.loads(command().stdout)["toDate"] == "2090-07-15T05:00:00Z"
    assert deliver(user) == (250, [SENDER])
    assert "needs a date" in command("--message", "Away", "--last-day", "soon").stderr
    command("--off")
    assert deliver(user, sender=OTHER) == (250, [])


def test_a_server_without_a_relay_explains_it(server):
    server.admin.add("unrelayed", "pw")
    page = "/accounts/unrelayed/forwarding"
    status, text, _ = server.admin.request("PUT", page, {"to": [FAR]})
    assert status == 409 and b"cannot forward" in text and b"sending.relay" in text
    assert not server.admin.checked("GET", page)["available"]
    server.admin.checked("DELETE", page)


@pytest.fixture
def initialized():
    """Yields a server as `node init` configures it, on ports of the test, and its Postfix."""
    s = Server()
    s.ports["console"], *services = free_ports(4)
    config = Configuration(s.config, binary())
    config.begin(s.data)
    config.replace(replaced(
        config.text(), (r"^lmtp: \{", 'lmtp: {listen: "127.0.0.1:%(lmtp)d", ' % s.ports),
        (r"^sieve: \{", "sieve: {mails-per-hour: 3, "),
        *((':715%d"' % (n + 1), ':%d"' % port) for n, port in enumerate(services))))
    config.add("partitions: 4\n" + "".join('%s: {listen: "127.0.0.1:%d"}\n' % (name, s.ports[name])
                                           for name in ("imap", "imaps", "admin", "console")))
    with Postfix(s.config) as postfix:
        config.replace(replaced(config.text(), (':25"', ':%d"' % postfix.smtp)))
        yield s.start(), postfix
        assert s.stop() == 0
    s.remove()


@pytest.mark.ci
def test_a_new_server_forwards_through_postfix(initialized):
    """Messages beyond the limit stay in the account, and a loop ends where it began."""
    s, postfix = initialized
    s.admin.checked("POST", "/domains", {"name": "shop.example"})
    joe, ping, pong = (name + "@shop.example" for name in ("joe", "ping", "pong"))
    for name, to in (joe, FAR), (ping, pong), (pong, ping):
        s.admin.add(name, "correct horse")
        Console(s.ports["console"]).login(name, "correct horse").call(
            "PUT", "/me/forwarding", {"to": [to], "keep_copy": False})
    for n, name in enumerate([joe] * 5 + [ping]):
        postfix.send([name], simple_mail(str(n), to=name))
    wait_until(lambda: [a["messages"] for a in s.admin.list()] == [3, 2, 1])  # with their notices
    postfix.drain()
    assert [mail.recipients for mail in postfix.sink.take()] == [[FAR]] * 3
    assert "limit on forwarded messages" in json.dumps(s.admin.checked("GET", "/accounts/" + joe))


@pytest.mark.slow
def test_a_deleted_account_is_restored_with_its_forwarding():
    place = Place(extra=unused_relay())
    admin, page = place.server.admin, "/accounts/joe/forwarding"
    try:
        admin.checked("PUT", page, {"to": [FAR], "keep_copy": False})
        place.ops("backup")
        admin.delete("joe")
        place.ops("restore", "joe", "--into")
        assert admin.checked("GET", page) == {"to": [FAR], "keep_copy": False, "available": True}
    finally:
        assert place.server.stop() == 0
        place.server.remove()


def test_before_an_upgrade_is_finalized():
    """Older nodes would ignore a forward, and do not know the names of senders."""
    s = Server(env={"TIDEMARK_PROTOCOL": "9"}, extra=unused_relay()).start()
    try:
        s.admin.add("joe", "pw")
        assert s.admin.request("PUT", "/accounts/joe/forwarding", {"to": [FAR]})[0] == 409
        assert "finalized" in s.admin.checked("GET", "/accounts/joe/forwarding")["why"]
        traces.deliver(s, "joe", simple_mail())
        mail, = traces.mails(s, "joe", "--search", "test ann")
        assert "from_name" not in mail
    finally:
        assert s.stop() == 0
        s.remove()
