"""The folder for deleted mail when the node that leads the account dies: whatever is expunged
meanwhile is in one of the two folders, and only once."""
import re
import threading

from loads import fill

FOLDER = '"Deleted mail"'
MAILS = 120


def numbers(c, mailbox):
    c.okay("EXAMINE " + mailbox)
    r = c.okay("UID FETCH 1:* BODY.PEEK[HEADER.FIELDS (SUBJECT)]")
    return sorted(int(x) for x in re.findall(r"Subject: mail (\d+)",
                                             b"".join(u.raw for u in r.untagged).decode()))


def test_the_leader_dies_while_mail_is_deleted(cluster):
    a = cluster.account()
    x, y = cluster.others(a.owner)
    cluster.admin(x).checked("PUT", "/accounts/%s/keep-deleted" % a.name, {"days": 7})
    c = cluster.connect(x, a)
    fill(c, MAILS)
    c.select()
    killer = threading.Thread(target=cluster.kill, args=(a.owner,))
    for uid in range(1, MAILS - 20):
        if uid == 30:
            killer.start()
        c.okay("UID STORE %d +FLAGS.SILENT (\\Deleted)" % uid)
        c.okay("UID EXPUNGE %d" % uid)
    killer.join()
    assert cluster.owner(a.name) != a.owner
    for node in x, y:
        c = cluster.connect(node, a)
        assert numbers(c, FOLDER) == list(range(MAILS - 21))
        assert numbers(c, "INBOX") == list(range(MAILS - 21, MAILS))
    c.okay("SELECT " + FOLDER)
    c.okay("UID MOVE 1:* INBOX")
    assert numbers(c, "INBOX") == list(range(MAILS))
