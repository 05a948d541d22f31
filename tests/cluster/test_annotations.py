"""Annotations of mailboxes and of messages on every node, through the death of the one that leads
them."""
import pytest

from lib.imapc import Lit
from lib.mails import simple_mail

PART = 60 * 1024  # four of them take more than one log entry


def heard(c, entry):
    """Until IDLE says that the INBOX's entry has changed."""
    c.idle_until(lambda got: any(r.name == "METADATA" and r.values == ["INBOX", entry]
                                 for r in got))


def test_annotations_outlive_their_leader(cluster):
    account = cluster.account(owner=2)
    c, listener = cluster.connect(1, account), cluster.connect(3, account)
    c.okay('SETMETADATA INBOX (/private/gone "x" /private/b "x")')
    listener.okay("ENABLE METADATA")
    tag = listener.idle()
    values = [bytes([x]) * PART for x in b"abcd"]
    c.okay("SETMETADATA INBOX (/private/a ", Lit(values[0]), " /private/b ", Lit(values[1]),
           " /shared/c ", Lit(values[2]), " /shared/d ", Lit(values[3]), " /private/gone NIL)")
    listener.idle_until(lambda got: len([r for r in got if r.name == "METADATA"]) > 0)
    cluster.kill(2)
    c.okay('SETMETADATA INBOX (/shared/comment "after")')
    heard(listener, "/shared/comment")
    assert listener.idle_done(tag).ok
    for n in (1, 3):
        r = cluster.connect(n, account).okay(
            "GETMETADATA (DEPTH infinity) INBOX (/private /shared)")
        entries = r.one("METADATA").values[1]
        assert dict(zip(entries[::2], entries[1::2])) == {
            "/private/a": values[0], "/private/b": values[1], "/shared/c": values[2],
            "/shared/d": values[3], "/shared/comment": b"after"}


def claims(c):
    """{number: who claimed the message}"""
    r = c.okay("FETCH 1:* (ANNOTATION (/vendor/test/claim value.shared))")
    return {n: items["ANNOTATION"][1][1] for n, items in r.by_number().items()}


@pytest.mark.slow
def test_mails_are_claimed_once_while_the_leader_dies(cluster):
    account = cluster.account(owner=2)
    workers = [cluster.connect(n, account) for n in (1, 3, 1, 3)]
    for _ in range(30):
        workers[0].okay("APPEND INBOX ", Lit(simple_mail(), plus=True))
    for w in workers:
        w.okay("SELECT INBOX (CONDSTORE ANNOTATE)")
    modseqs = {n: x["MODSEQ"][0]
               for n, x in workers[0].okay("FETCH 1:* (MODSEQ)").by_number().items()}
    won = {}
    for n, seq in modseqs.items():
        if n == 10:
            cluster.kill(2)
        tags = [(i, w, w.send('STORE %d (UNCHANGEDSINCE %d) ANNOTATION '
                              '(/vendor/test/claim (value.shared "%d"))' % (n, seq, i)))
                for i, w in enumerate(workers)]
        answers = [(i, w.wait(tag)) for i, w, tag in tags]
        won[n] = [b"%d" % i for i, r in answers if r.ok and r.code != "MODIFIED"]
        assert len(won[n]) == 1, answers
    for n in (1, 3):
        assert claims(cluster.connect(n, account, select="INBOX")) == {
            k: v[0] for k, v in won.items()}
