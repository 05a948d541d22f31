"""Quotas: RFC 9208 by IMAP, LMTP's answers, the admin port, ops/account."""
import json
import signal
import subprocess
import threading

import pytest

from account_commands import ops_account
from lib import imapc
from lib.imapc import Lit
from lib.lmtpc import Lmtp
from lib.mails import simple_mail
from lib.server import Server, binary

pytestmark = pytest.mark.tidemark_only
MAIL = simple_mail(subject="counted")


@pytest.fixture
def limit(admin, account):
    """limit(messages=3): the account's own limits."""
    def put(**limits):
        path = "/accounts/%s/quota" % account.name
        return admin.checked("PUT", path, limits)
    return put


def append(c, mail=MAIL, plus=True, mailbox="INBOX"):
    return c.cmd("APPEND %s " % mailbox, Lit(mail, plus=plus))


def refused(r):
    return r.no and r.code == "OVERQUOTA"


def quota(c, command="GETQUOTAROOT INBOX"):
    """{"STORAGE": (used, limit), ...} of the one QUOTA response; without limits there is none."""
    r = c.okay(command)
    if not r.has("QUOTA"):
        return {}
    values = r.one("QUOTA").values[-1]
    assert values
    return {values[i]: (values[i + 1], values[i + 2]) for i in range(0, len(values), 3)}


def test_capabilities_and_the_quota_root(c, account, limit):
    assert {"QUOTA", "QUOTA=RES-STORAGE", "QUOTA=RES-MESSAGE",
            "QUOTA=RES-MAILBOX"} <= set(c.capabilities())
    assert "QUOTASET" not in c.capabilities()
    root = "user/" + account.name
    r = c.okay("GETQUOTAROOT nowhere/yet")
    assert r.one("QUOTAROOT").values == ["nowhere/yet", root]
    assert quota(c) == {}
    limit(storage=10 * 1024, messages=7, mailboxes=2)
    append(c)
    wanted = {"STORAGE": (1, 10), "MESSAGE": (1, 7), "MAILBOX": (1, 2)}
    assert quota(c) == quota(c, "GETQUOTA " + root) == wanted


def test_other_peoples_quotas_are_not_there(c, new_account):
    other = new_account()
    answers = {c.cmd("GETQUOTA " + root).tagged.raw.partition(b" ")[2]
               for root in ("user/" + other.name, "user/nobody", other.name, '""')}
    assert answers == {b"NO [NONEXISTENT] No such quota root\r\n"}
    assert "NOPERM" in c.cmd("SETQUOTA user/%s (STORAGE 1)" % other.name).codes()


@pytest.mark.parametrize("bad", ["GETQUOTA", "GETQUOTAROOT", "SETQUOTA x", "SETQUOTA x STORAGE 1",
                                 "SETQUOTA x (STORAGE)", "SETQUOTA x (STORAGE -1)",
                                 "SETQUOTA x (STORAGE 1 STORAGE 1)",
                                 "SETQUOTA x (STORAGE 9223372036854775808)"])
def test_what_is_no_command_is_bad(c, bad):
    assert c.cmd(bad).bad


def test_append_and_copy_over_quota(c, limit):
    limit(messages=2, storage=100 * 1024)
    assert append(c).ok and append(c).ok
    assert refused(append(c))
    assert refused(append(c, plus=False))
    c.select()
    assert refused(c.cmd("COPY 1 INBOX"))
    limit(messages=None)
    assert refused(append(c, simple_mail(body="x" * 100 * 1024)))
    assert c.okay("COPY 1 INBOX") and append(c).ok


def test_a_literal_that_does_not_fit_never_comes(c, limit):
    limit(storage=64 * 1024)
    c.send_raw("x APPEND INBOX {70000}\r\n")
    assert c.read_response().raw.startswith(b"x NO [OVERQUOTA]")
    c.send_raw("y APPEND nowhere {70000}\r\n")
    assert c.read_response().raw.startswith(b"y NO [TRYCREATE]")


def test_who_has_too_much_can_clear_up(c, limit):
    c.okay("CREATE Trash")
    for _ in range(3):
        assert append(c).ok
    limit(messages=1, storage=1024, mailboxes=1)
    c.select()
    c.okay("MOVE 1 Trash")
    c.okay(r"STORE 1:* +FLAGS (\Deleted)")
    status = c.okay("STATUS INBOX (MESSAGES DELETED DELETED-STORAGE)").one("STATUS").values[-1]
    assert status == ["MESSAGES", 2, "DELETED", 2, "DELETED-STORAGE", 2 * len(MAIL)]
    c.okay("EXPUNGE")
    assert refused(append(c))
    c.okay("DELETE Trash")
    assert append(c).ok


def test_mailboxes_over_quota(c, limit):
    limit(mailboxes=2)
    c.okay("CREATE one")
    assert refused(c.cmd("CREATE two"))
    assert refused(c.cmd("RENAME INBOX two"))
    c.okay("RENAME one two")
    c.okay("DELETE two")
    c.okay("CREATE three")


def test_many_at_the_same_moment_stay_within_the_limit(connect, account, limit):
    """1,000 appends at once: exactly as many get in as there is room for."""
    limit(storage=50 * 1024)
    fit = 50 * 1024 // len(MAIL)
    clients = [connect(account) for _ in range(20)]
    answers = []

    def run(c):
        tags = [c.send("APPEND INBOX ", Lit(MAIL, plus=True)) for _ in range(50)]
        answers.extend([c.wait(t) for t in tags])
    threads = [threading.Thread(target=run, args=(c,)) for c in clients]
    for t in threads:
        t.start()
    for t in threads:
        t.join()
    done = sum(r.ok for r in answers)
    assert len(answers) == 1000 and all(r.ok or refused(r) for r in answers)
    assert done == fit
    assert clients[0].select().one("EXISTS").number == fit


def test_lmtp_answers_each_recipient(lmtp, account, new_account, limit, connect):
    other = new_account()
    limit(storage=1024)
    m = lmtp()
    m.lhlo()
    big = simple_mail(body="x" * 3000)
    for params in ("", " SIZE=%d" % len(big)):
        rcpt, final = m.deliver([account.name, other.name], big, mail_params=params)
        assert [r.code for r in rcpt] == [250, 250]
        assert [(r.code, r.enhanced) for r in final] == [(552, "5.2.2"), (250, "2.0.0")]
    assert connect(other, select="INBOX").mirror.exists == 2
    assert connect(account, select="INBOX").mirror.exists == 0


def test_limits_outlive_a_new_password_but_not_the_account(admin, account, limit, connect):
    limit(messages=1)
    admin.passwd(account.name, account.password)
    assert quota(connect(account)) == {"MESSAGE": (0, 1)}
    admin.delete(account.name)
    admin.add(account.name, account.password)
    assert quota(connect(account)) == {}


@pytest.mark.parametrize("body", [{}, {"storage": 0}, {"storage": -1}, {"storage": "5G"},
                                  {"storage": 1.5}, {"disk": 5}, {"messages": 5, "x": 1}, [], None])
def test_wrong_requests_are_refused(admin, account, body):
    status, text, _ = admin.request("PUT", "/accounts/%s/quota" % account.name, body)
    assert status == 400 and json.loads(text)["error"]


def test_quotas_of_nobody(admin):
    for method, body in (("GET", None), ("PUT", {"messages": 1}), ("DELETE", None)):
        assert admin.request(method, "/accounts/nobody/quota", body)[0] == 404
    assert admin.request("POST", "/accounts/nobody/quota", {})[0] == 405


# --- what the configuration says

@pytest.fixture
def own_server():
    s = Server(extra="quota: {messages: 2}\n")
    s.write_config()
    edit(s, "iterations: 4096", "iterations: 4096, administrators: [The.Boss]")
    yield s.start()
    if s.running():
        s.stop()
    s.remove()


def edit(s, old, new):
    with open(s.config) as f:
        text = f.read()
    assert old in text
    with open(s.config, "w") as f:
        f.write(text.replace(old, new))


def client(s, name):
    c = imapc.Client(s.host, s.ports["imap"])
    c.login(name, "pw")
    return c


@pytest.mark.ci
def test_defaults_administrators_and_the_script(own_server):
    s = own_server
    for name in ("joe", "the.boss"):
        s.admin.add(name, "pw")
    joe, boss = client(s, "joe"), client(s, "the.boss")
    assert append(joe).ok and append(joe).ok and refused(append(joe))

    assert "QUOTASET" in boss.capabilities()
    assert quota(boss, "GETQUOTA user/joe") == {"MESSAGE": (2, 2)}
    assert quota(boss, "SETQUOTA user/joe (STORAGE 5 MAILBOX 3)") == {"STORAGE": (1, 5),
                                                                      "MAILBOX": (1, 3)}
    assert quota(boss, "SETQUOTA user/joe ()") == {}
    assert quota(boss, "SETQUOTA user/joe (STORAGE 9223372036854775807)")["STORAGE"][1] > 1 << 50
    assert "CANNOT" in boss.cmd("SETQUOTA user/joe (ANNOTATION-STORAGE 5)").codes()
    assert "NONEXISTENT" in boss.cmd("SETQUOTA user/nobody (STORAGE 5)").codes()
    assert "NONEXISTENT" in boss.cmd("GETQUOTA user/nobody").codes()
    assert append(joe).ok

    for size, limit in ("1.5G", 3 << 29), ("1,5 gib", 3 << 29), ("10000000K", 10000000 << 10):
        said = ops_account(s, "quota", "joe", "--storage", size)
        assert said["storage"]["limit"] == limit
    said = ops_account(s, "quota", "joe", "--storage", "5GB", "--messages", "default")
    assert said["storage"]["limit"] == 5 << 30 and said["storage"]["own"]
    assert said["messages"] == {"used": 3, "limit": 2, "own": False}
    assert said["mailboxes"]["limit"] is None
    listed = {a["name"]: a for a in ops_account(s, "list")["accounts"]}
    assert listed["joe"]["quota"] == {"storage": 5 << 30, "messages": 2, "mailboxes": None}
    assert (listed["joe"]["storage"], listed["joe"]["messages"]) == (3 * len(MAIL), 3)
    assert "use none" in ops_account(s, "quota", "joe", "--storage", "0")

    edit(s, "messages: 2", "messages: 4")
    edit(s, "lmtp: {", "lmtp: {over-quota: defer, ")
    s.signal(signal.SIGHUP)
    s.wait_log('msg="reloaded"')
    assert append(joe).ok and refused(append(joe))
    with Lmtp(s.host, s.ports["lmtp"]) as m:
        m.lhlo()
        _, final = m.deliver(["joe"], MAIL)
        assert [(r.code, r.enhanced) for r in final] == [(452, "4.2.2")]

    s.stop()
    data_is_sound(s)
    s.start()
    assert ops_account(s, "quota", "joe")["storage"]["limit"] == 5 << 30
    assert ops_account(s, "quota", "joe", "--clear")["storage"] == {
        "used": 4 * len(MAIL), "limit": None, "own": False}
    before = s.admin.metrics()
    assert refused(append(client(s, "joe")))
    c = client(s, "joe")
    c.send_raw("x APPEND INBOX {%d}\r\n" % (1 << 20))  # refused before it comes
    assert b"OVERQUOTA" in c.read_response().raw
    with Lmtp(s.host, s.ports["lmtp"]) as m:
        m.lhlo()
        m.deliver(["joe"], MAIL)
    assert s.admin.metrics()["tidemark_over_quota_total"] == before["tidemark_over_quota_total"] + 3
    assert [before["tidemark_accounts" + what] for what in ("", "_messages", "_mail_bytes", "_full")
            ] == [2, 4, 4 * len(MAIL), 1]


def data_is_sound(s):
    r = subprocess.run([binary(), "--check-store", s.data], capture_output=True, text=True,
                       timeout=120)
    assert r.stdout.splitlines()[-1].startswith("0 findings"), r.stdout + r.stderr


def test_a_command_of_many_messages_hears_of_the_quota_before_its_end(c, limit):
    limit(storage=48 << 20)
    body = simple_mail() + b"x" * (4 << 20)
    c.send_raw(b"m APPEND INBOX")
    for sent in range(40):
        c.send_raw(b" {%d}\r\n" % len(body))
        line = c.read_line()
        if not line.startswith(b"+"):
            break
        c.send_raw(body)
    assert line.startswith(b"m NO [OVERQUOTA]") and 9 <= sent <= 20
    assert append(c).ok
