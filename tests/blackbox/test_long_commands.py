"""limits.command-length: long message sets, sent to the leader as if it were another node."""
import pytest

from lib import imapc
from lib.mails import simple_mail
from lib.server import Server
from lib.waiting import wait_until

pytestmark = pytest.mark.tidemark_only
LIMIT = 2 * 1024 * 1024


def odd_uids(count):
    return ",".join(str(2 * i + 1) for i in range(count))


LONGEST = odd_uids(305000)


@pytest.fixture(scope="module")
def long_server():
    s = Server(extra="limits: {command-length: 2M}\npartitions: 4\nsearch: {index: false}\n",
               args=["--route", "remote"]).start()
    yield s
    assert s.stop() == 0
    s.remove()


def client(s, name, doublings=None):
    """With `doublings`, creates the account with 2 ** doublings messages."""
    c = imapc.Client(s.host, s.ports["imap"])
    if doublings is not None:
        s.admin.add(name, "pw")
    c.login(name, "pw")
    c.select()
    if doublings is not None:
        c.okay("CREATE Other")
        c.okay("APPEND INBOX ", imapc.Lit(simple_mail(), plus=True))
        for _ in range(doublings):
            c.okay("COPY 1:* INBOX")
    return c


def raw(c, command):
    """Returns the untagged lines. imapc's checks would take minutes for large responses."""
    c.send_raw(b"raw %s\r\n" % command.encode())
    lines = [c.read_line()]
    while not lines[-1].startswith(b"raw "):
        lines.append(c.read_line())
    assert lines[-1].startswith(b"raw OK"), lines[-1]
    return lines[:-1]


def count(c, criteria):
    return int(raw(c, "UID SEARCH RETURN (COUNT) " + criteria)[0].split()[-1])


def test_the_default_limit_stays(box):
    assert box(1).cmd("UID FETCH %s FLAGS" % odd_uids(13000)).bad


def test_a_line_of_two_megabytes(long_server):
    c = client(long_server, "short", 3)
    assert LIMIT - 30000 < len(LONGEST) < LIMIT - 100
    assert sorted(c.okay("UID FETCH %s FLAGS" % LONGEST).by_uid()) == [1, 3, 5, 7]
    assert count(c, "UID " + odd_uids(13000)) == 4
    assert c.cmd("UID FETCH %s FLAGS" % (LONGEST + ",1" * 15000)).bad
    c.okay("NOOP")


def test_not_before_login(long_server):
    with imapc.Client(long_server.host, long_server.ports["imap"]) as c:
        c.send_raw(b"a LOGIN x " + b"y" * 40000)
        assert b"BYE" in c.read_line()


def test_other_arguments_keep_their_limits(long_server):
    c = client(long_server, "strings", 0)
    assert count(c, " ".join(['NOT SUBJECT "%s"' % ("x" * 200)] * 400)) == 1
    for command in ('SEARCH SUBJECT "%s"' % ("x" * 70000), "CREATE " + "1," * 35000,
                    "SEARCH" + (" SUBJECT " + "1," * 30000) * 5):
        assert "too long" in c.cmd(command).tagged.raw.decode()


@pytest.mark.slow
@pytest.mark.parametrize("uids, wanted", [(odd_uids(13000), 13000), (LONGEST, 16384)],
                         ids=["13000", "2M"])
def test_every_command_with_a_set(long_server, uids, wanted):
    c = client(long_server, "all%d" % wanted, 15)
    c.okay("ENABLE QRESYNC")
    validity = c.okay("STATUS INBOX (UIDVALIDITY)").one("STATUS").values[-1][1]
    assert len(raw(c, "UID FETCH %s FLAGS" % uids)) == wanted
    assert len(raw(c, "FETCH %s UID" % odd_uids(wanted))) == wanted
    raw(c, "UID STORE %s +FLAGS.SILENT (\\Flagged)" % uids)
    assert count(c, "FLAGGED") == count(c, "FLAGGED UID " + uids) == wanted
    assert len(raw(c, "UID SORT (SIZE) UTF-8 UID " + uids)[0].split()) == 2 + wanted
    raw(c, "UID THREAD ORDEREDSUBJECT UTF-8 UID " + uids)
    raw(c, "UID COPY %s Other" % uids)
    raw(c, "UID MOVE %s Other" % uids)
    assert count(c, "ALL") == 32768 - wanted and count(c, "FLAGGED") == 0
    again = raw(c, "SELECT INBOX (QRESYNC (%d 1 %s))" % (validity, uids))
    assert sum(line.count(b",") + 1 for line in again if b"VANISHED" in line) == wanted
    raw(c, "SELECT Other")
    raw(c, "STORE 1:* +FLAGS.SILENT (\\Deleted)")
    raw(c, "UID EXPUNGE " + uids)
    assert count(c, "ALL") == wanted


@pytest.mark.slow
def test_unfinished_long_lines_stay_within_the_memory_budget(long_server):
    first = client(long_server, "greedy", 0)
    others = [client(long_server, "greedy") for _ in range(40)]
    for c in others:
        c.send_raw(b"a UID FETCH " + LONGEST[:400000].encode())
    wait_until(lambda: long_server.admin.metrics()[
        'tidemark_client_memory_refusals_total{limit="account"}'] > 0)
    assert first.cmd("UID FETCH %s FLAGS" % LONGEST).code == "UNAVAILABLE"
    first.okay("NOOP")
    client(long_server, "modest", 0).okay("UID FETCH %s FLAGS" % LONGEST)
    for c in others:
        c.close()
    wait_until(lambda: first.cmd("UID FETCH %s FLAGS" % LONGEST).ok)
