"""Reading packed bodies: what needs the object store, and what happens when the store fails."""
import base64
import json
import mailbox
import os
import random
import tempfile
import types

import pytest
from lib.cold_commands import live_bytes
from lib.cold_stores import S3Mock, cold_section
from lib.imapc import Client, Lit
from lib.jmapc import CORE, MAIL, Jmap, serve
from lib.mails import simple_mail
from lib.moves import export
from lib.popc import Pop
from lib.variants import slow
from lib.waiting import wait_until

pytestmark = pytest.mark.tidemark_only

OLD = "01-Jan-2020 00:00:00 +0000"
RECENT_UID, LARGE_UID, COUNT = 2, 3, 40  # all but RECENT_UID are packed


def mail(uid):
    data = random.Random(uid).randbytes(300_000 if uid == LARGE_UID else 600)
    return simple_mail(
        "mail %d" % uid, extra="Content-Type: multipart/mixed; boundary=b\r\n",
        body="--b\r\n\r\n%s, number %d\r\n--b\r\nContent-Type: application/pdf\r\n"
             "Content-Transfer-Encoding: base64\r\n\r\n%s--b--\r\n"
             % ("green tea" if uid % 2 else "tea is green", uid,
                base64.encodebytes(data).decode().replace("\n", "\r\n")))


MAILS = {uid: mail(uid) for uid in range(1, COUNT + 1)}


def login(server, name="ann"):
    c = Client(server.host, server.ports["imap"])
    c.login(name, "pw")
    return c


def bodies(result):
    return {uid: items["BODY[]"] for uid, items in result.by_uid().items() if "BODY[]" in items}


def is_unavailable(result):
    return result.no and result.code == "UNAVAILABLE"


def metric(server, name):
    return sum(v for key, v in server.admin.metrics().items() if key.startswith(name))


@pytest.fixture(scope="module", params=["local", *slow("remote")])
def packed(request, tmp_path_factory):
    """A node without a cache and without background requests."""
    with S3Mock(tmp_path_factory.mktemp("cold")) as mock:
        s = serve()
        s.args += ["--route", "remote"] * (request.param == "remote")
        plain = s.extra
        s.start()
        for name in "ann", "bob":
            s.admin.add(name, "pw")
        c = login(s)
        for uid, text in MAILS.items():
            c.okay("APPEND INBOX " + '"%s" ' % OLD * (uid != RECENT_UID), Lit(text, plus=True))
        c.okay("SETACL INBOX bob lrswite")
        c.close()
        wait_until(lambda: metric(s, "tidemark_search_index_messages") == COUNT)

        def restart(round, **options):
            s.extra = plain + cold_section({"main": mock.store}, after="30d", cache=0, **options,
                                           test={"round": round, "min-age": 0, "min-size": 0})
            s.write_config()
            assert s.stop() == 0
            mock.fail(None)
            s.start()

        def restart_idle(timeout="300s"):
            """The totals appear when the node has inspected the store after its start."""
            restart("24h", timeout=timeout, **{"read-only": True})
            wait_until(lambda: live_bytes(s.admin))
        restart("100ms")
        assert "bodies=%d" % (COUNT - 1) in s.wait_log("bodies packed", 120)
        restart_idle()
        yield types.SimpleNamespace(server=s, mock=mock, restart_idle=restart_idle)
        assert s.stop() == 0, s.log_tail()
        s.remove()


@pytest.fixture
def cold(packed):
    packed.c = login(packed.server)
    packed.c.select()
    packed.jmap = Jmap(packed.server, "ann", "pw")
    packed.account = packed.jmap.session()["primaryAccounts"][MAIL]
    packed.ids = {uid: items["EMAILID"][0] for uid, items in
                  packed.c.okay("UID FETCH 1:* EMAILID").by_uid().items()}
    packed.mock.requests.clear()
    yield packed
    packed.mock.fail(None)
    packed.mock.latency = 0
    packed.c.close()
    packed.jmap.close()


def call(cold, method, **arguments):
    name, result, _ = cold.jmap.call([method, {"accountId": cold.account, **arguments}],
                                     using=(CORE, MAIL))[0]
    return result["type"] if name == "error" else result


def blob_id(cold, uid):
    return call(cold, "Email/get", ids=[cold.ids[uid]], properties=["blobId"])["list"][0]["blobId"]


def download(cold, uid):
    url = "/jmap/download/%s/%s/m.eml" % (cold.account, blob_id(cold, uid))
    status, _, body = cold.jmap.request("GET", url)
    return status, body


def pop(cold):
    p = Pop(cold.server.host, cold.server.ports["pop3"])
    p.login(types.SimpleNamespace(name="ann", password="pw"))
    return p


# The tests that count requests must precede those that make reads fail, because the node verifies
# a suspect pack in the background about a second later.
def test_lists_need_no_store(cold):
    c = cold.c
    found = c.okay("UID FETCH 1:* (FLAGS RFC822.SIZE ENVELOPE BODYSTRUCTURE PREVIEW "
                   "BODY.PEEK[HEADER] BODY.PEEK[HEADER.FIELDS (Subject)])").by_uid()
    assert found[1]["PREVIEW"] == b"green tea, number 1"
    assert found[1]["BODY[HEADER]"] == MAILS[1][:MAILS[1].index(b"\r\n\r\n") + 4]
    assert c.okay('UID SEARCH HEADER Subject "mail 17"').search() == [17]
    assert len(c.okay("UID SEARCH BODY green").search()) == COUNT
    for command in ("SORT (SUBJECT FROM) UTF-8 ALL", "THREAD REFERENCES UTF-8 ALL",
                    "STORE 5 +FLAGS (checked)", "CREATE Copies", "COPY 1:* Copies",
                    "DELETE Copies"):
        c.okay(command)
    assert len(call(cold, "Email/query", sort=[{"property": "subject"}],
                    filter={"hasAttachment": True})["ids"]) == COUNT
    email, = call(cold, "Email/get", ids=[cold.ids[1]], properties=[
        "subject", "from", "preview", "hasAttachment", "size", "headers"])["list"]
    assert email["preview"] == "green tea, number 1"
    assert b"Subject: mail 1\r\n" in pop(cold).many("TOP 1 0")
    assert not cold.mock.requests


def test_bodies_take_few_requests(cold):
    def requests():
        return cold.mock.requests.pop("GET")
    assert bodies(cold.c.okay("UID FETCH 3 BODY.PEEK[]")) == {3: MAILS[3]} and requests() == 1
    assert bodies(cold.c.okay("UID FETCH 1:* BODY.PEEK[]")) == MAILS and requests() == 1
    assert len(cold.c.okay("FETCH 1:* BINARY.PEEK[2]").fetches()) == COUNT and requests() == 1
    assert download(cold, 3) == (200, MAILS[3]) and requests() == 1
    assert pop(cold).many("RETR 3") == MAILS[3] and requests() == 1
    emails = call(cold, "Email/get", ids=list(cold.ids.values()), fetchTextBodyValues=True)["list"]
    assert all("green" in json.dumps(e["bodyValues"]) for e in emails) and requests() <= 2
    bob = login(cold.server, "bob")
    bob.select("Other Users/ann/INBOX")
    bob.okay("COPY 1:* INBOX")
    assert requests() == 1


@pytest.mark.slow
def test_a_wait_outlasts_the_deadline_of_the_router(cold):
    cold.mock.latency, cold.c.timeout = 35, 120
    assert bodies(cold.c.okay("UID FETCH 1 BODY.PEEK[]")) == {1: MAILS[1]}
    assert cold.mock.requests["GET"] == 1


def test_search_prefetches_and_a_stall_delays_nothing_else(cold):
    """There are more waiting reads than read threads."""
    cold.mock.fail("stall")
    search = cold.c.send('UID SEARCH BODY "green tea"')
    wait_until(lambda: cold.mock.in_flight == 32)
    waiting = [login(cold.server) for _ in range(9)]
    for c in waiting[1:]:
        c.select()
        c.send("UID FETCH 40 BODY.PEEK[]", tag="f")
    wait_until(lambda: metric(cold.server, "tidemark_cold_waiting") == 9)
    other = waiting[0]
    other.select()
    other.okay("STORE 40 +FLAGS (\\Flagged)")
    assert len(other.okay("FETCH 1:* (ENVELOPE PREVIEW BODY.PEEK[HEADER])").fetches()) == COUNT
    assert other.okay("UID SEARCH UID 2 BODY \"is green\"").search() == [RECENT_UID]
    cold.mock.fail(None)
    assert cold.c.wait(search).search() == list(range(1, COUNT, 2))
    assert all(bodies(c.wait("f")) == {40: MAILS[40]} for c in waiting[1:])


@pytest.mark.parametrize("fault", ["404", *slow("503", "denied", "truncate", "false-200")])
def test_a_failing_store_expunges_nothing(cold, fault):
    c = cold.c
    if fault in ("503", "truncate"):  # These are retried until the timeout.
        cold.restart_idle("1s")
        c = login(cold.server)
        c.select()
        cold.jmap = Jmap(cold.server, "ann", "pw")
    cold.mock.fail(fault)
    r = c.cmd("UID FETCH 1:* BODY.PEEK[]")
    assert is_unavailable(r) and bodies(r) == {RECENT_UID: MAILS[RECENT_UID]}
    for command in ("FETCH 1 BINARY.PEEK[2]", "FETCH 1 BINARY.SIZE[2]", 'SEARCH BODY "green tea"',
                    'SEARCH NOT TEXT "green tea"', 'SORT (DATE) UTF-8 BODY "green tea"',
                    'ESEARCH IN (personal) BODY "green tea"',
                    'APPEND INBOX CATENATE (URL "/INBOX/;UID=1")'):
        assert is_unavailable(c.cmd(command)), command
    bob = login(cold.server, "bob")
    bob.select("Other Users/ann/INBOX")
    assert is_unavailable(bob.cmd("COPY 1:2 INBOX")) and is_unavailable(bob.cmd("MOVE 1:2 INBOX"))
    assert pop(cold).err("RETR 1").startswith("[SYS/TEMP]")
    assert download(cold, LARGE_UID)[0] == 503
    phrase, first = {"body": '"green tea"'}, [cold.ids[1]]
    assert {call(cold, "Email/get", ids=first, fetchTextBodyValues=True),
            call(cold, "Email/query", filter=phrase),
            call(cold, "SearchSnippet/get", emailIds=first, filter=phrase),
            call(cold, "Email/parse", blobIds=[blob_id(cold, 1)])} == {"serverUnavailable"}
    cold.mock.fail(None)
    assert bodies(c.okay("UID FETCH 1:* BODY.PEEK[]")) == MAILS
    if c is not cold.c:
        cold.restart_idle()


def test_damage_is_found_before_the_literal_and_leaves_the_message_unread(cold):
    cold.c.okay("STORE 1:4 -FLAGS (\\Seen)")
    name, intact = max(cold.mock.objects.items(), key=lambda o: len(o[1]))
    at = len(intact) * 3 // 4  # in a later chunk of the large message
    cold.mock.objects[name] = intact[:at] + bytes([intact[at] ^ 1]) + intact[at + 1:]
    try:
        r = cold.c.cmd("UID FETCH 1:4 BODY[]")
        assert is_unavailable(r) and bodies(r) == {uid: MAILS[uid] for uid in (1, 2, 4)}
        assert cold.c.okay("UID SEARCH UID 1:4 UNSEEN").search() == [LARGE_UID]
        assert download(cold, LARGE_UID)[0] == 503
    finally:
        cold.mock.objects[name] = intact
    assert bodies(cold.c.okay("UID FETCH 3 BODY.PEEK[]")) == {3: MAILS[3]}


def test_notify_gives_up_an_unavailable_body(cold):
    watcher = login(cold.server)
    cold.c.okay("CREATE Watched")
    watcher.select("Watched")
    watcher.okay("NOTIFY SET (SELECTED (MessageNew (UID BODY.PEEK[]) MessageExpunge))")
    cold.mock.fail("404")
    cold.c.okay("COPY 1:2 Watched")
    sent = [items for _ in range(3) for _, items in watcher.okay("NOOP").fetches()]
    assert [items["BODY[]"] for items in sent if "BODY[]" in items] == [MAILS[RECENT_UID]]
    watcher.close()
    cold.c.okay("DELETE Watched")


@pytest.mark.slow
def test_export_reports_what_it_cannot_read(cold):
    with tempfile.TemporaryDirectory() as folder:
        os.chown(folder, os.getuid() or 65534, os.getgid() or 65534)  # Root must not own it.
        place = "maildir:%s/%%u" % folder
        cold.mock.fail("404")
        assert export(cold.server, place, "ann", code=1)["added"] == 1
        cold.mock.fail(None)
        assert export(cold.server, place, "ann")["added"] == COUNT - 1
        assert len(mailbox.Maildir(folder + "/ann")) == COUNT


@pytest.mark.slow
def test_a_silent_store_times_out_once(cold):
    cold.restart_idle("1s")
    c = login(cold.server)
    c.select()
    cold.mock.fail("stall")
    r = c.cmd("UID FETCH 1:* BODY.PEEK[]")
    assert is_unavailable(r) and list(bodies(r)) == [RECENT_UID]
    assert metric(cold.server, "tidemark_cold_read_seconds_count") < COUNT / 4
    cold.restart_idle()


@pytest.mark.ci
def test_a_shutdown_cancels_a_waiting_read_without_a_warning(cold):
    cold.restart_idle()  # This ends the verifications that earlier tests have caused.
    c = login(cold.server)
    c.select()
    cold.mock.fail("stall")
    c.send("UID FETCH 1 BODY.PEEK[]")
    wait_until(lambda: metric(cold.server, "tidemark_cold_waiting") == 1)
    assert cold.server.stop() == 0
    assert not [line for line in cold.server.logs if "cancelled" in line]
    cold.server.start()
