"""FETCH on odd mails (tests/mail, and TIDEMARK_MORE_MAIL): what holds for every mail.

It needs no reference: what RFC 3501 says of sections, sizes and lines must agree with itself and with
the bytes that were stored. tests/unit/test_mail_mime.c holds what ENVELOPE and BODYSTRUCTURE are.
"""
import os
import random

import pytest

from lib import mails
from lib.imapc import Lit
from structure import tree

LAWS = []


def law(check):
    """check(c, n, data): holds for message n, which was stored as `data`."""
    LAWS.append(check)
    return check


def fetch(c, n, what):
    """The items of message n, also if they come in several answers."""
    items = {}
    for _, i in c.okay("FETCH %d %s" % (n, what)).fetches():
        items.update(i)
    return items


def sections(c, n, names):
    """BODY.PEEK of many sections at once -> {name: bytes}"""
    out = {}
    for at in range(0, len(names), 50):
        part = names[at:at + 50]
        items = fetch(c, n, "(%s)" % " ".join("BODY.PEEK[%s]" % name for name in part))
        for name in part:
            out[name] = items["BODY[%s]" % name.upper()] or b""
    return out


def line_count(data):
    """Lines of a body as BODYSTRUCTURE counts them: an unfinished last line may count or not."""
    n = data.count(b"\n")
    return (n, n + 1) if data and not data.endswith(b"\n") else (n,)


@law
def the_bytes_are_those_that_came(c, n, data):
    items = fetch(c, n, "(BODY.PEEK[] RFC822 RFC822.HEADER RFC822.TEXT RFC822.SIZE "
                        "BODY.PEEK[HEADER] BODY.PEEK[TEXT])")
    assert items["BODY[]"] == data and items["RFC822"] == data
    assert items["RFC822.SIZE"] == len(data)
    assert items["BODY[HEADER]"] + items["BODY[TEXT]"] == data
    assert items["RFC822.HEADER"] == items["BODY[HEADER]"]
    assert items["RFC822.TEXT"] == items["BODY[TEXT]"]


@law
def parts_agree_with_bodystructure(c, n, data):
    top = tree(fetch(c, n, "BODYSTRUCTURE")["BODYSTRUCTURE"])
    leaves = top.leaves()
    one = len(list(top.walk())) == 1
    got = sections(c, n, [p.section for p in leaves] +
                   ([] if one else [p.section + ".MIME" for p in leaves]))
    for p in leaves:
        content = got[p.section]
        assert len(content) == p.octets, p.section
        assert content in data
        if p.lines is not None:
            assert p.lines in line_count(content), (p.section, content[-80:])
        mime = got.get(p.section + ".MIME")
        if mime and not p.section.endswith(".1"):
            assert mime + content in data, p.section


@law
def inner_messages_are_whole(c, n, data):
    top = tree(fetch(c, n, "BODYSTRUCTURE")["BODYSTRUCTURE"])
    inner = [p.section for p in top.walk() if not p.multipart and p.inner is not None]
    if not inner or top.type == "message/rfc822":
        return
    got = sections(c, n, [s + x for s in inner for x in ("", ".HEADER", ".TEXT")])
    for s in inner:
        assert got[s + ".HEADER"] + got[s + ".TEXT"] == got[s]


def assert_prefix(short, long):
    if isinstance(short, list) and short and isinstance(short[0], list):
        n = sum(1 for _ in short) - 1
        for a, b in zip(short[:n], long[:n]):
            assert_prefix(a, b)
        assert short[n] == long[n]
        return
    if short[0].lower() == b"message" and short[1].lower() == b"rfc822":
        assert short[:8] == long[:8] and short[9] == long[9]
        assert_prefix(short[8], long[8])
        return
    assert short == long[:len(short)]


@law
def body_is_a_shorter_bodystructure(c, n, data):
    items = fetch(c, n, "(BODY BODYSTRUCTURE)")
    assert_prefix(items["BODY"], items["BODYSTRUCTURE"])


@law
def each_field_is_in_a_list_or_in_its_complement(c, n, data):
    """Every header line is in FIELDS (x) or in FIELDS.NOT (x), never in both."""
    wanted = "(From To Subject Content-Type Received X-Mailer)"
    got = sections(c, n, ["HEADER", "HEADER.FIELDS " + wanted, "HEADER.FIELDS.NOT " + wanted])
    header, yes, no = got.values()
    assert yes.endswith(b"\r\n") and no.endswith(b"\r\n")
    lines = sorted(x for x in header.split(b"\r\n") if x)
    both = sorted(x for x in (yes + no).split(b"\r\n") if x)
    assert len(both) <= len(lines) and set(both) <= set(lines)


@law
def partials_are_cut_from_the_whole(c, n, data):
    rng = random.Random(len(data))
    spans = [(rng.randrange(len(data) + 10), rng.randrange(1, 3000)) for _ in range(10)]
    spans = list({s: (s, size) for s, size in spans}.values())
    items = fetch(c, n, "(%s)" % " ".join("BODY.PEEK[]<%d.%d>" % s for s in spans))
    for start, length in spans:
        assert items["BODY[]<%d>" % start] == data[start:start + length]


def check(c, names):
    stored = [mails.load(name) for name in names]
    for data in stored:
        c.okay("APPEND INBOX ", Lit(data, plus=True))
    c.select()
    for n, data in enumerate(stored, 1):
        for holds in LAWS:
            holds(c, n, data)


@pytest.mark.parametrize("first", "abcdefghijklmnopqrstu")
def test_our_mails(c, first):
    check(c, [name for name in mails.all_names() if name.startswith(first)])


@pytest.mark.ci
@pytest.mark.skipif(not os.environ.get("TIDEMARK_MORE_MAIL"), reason="needs TIDEMARK_MORE_MAIL")
def test_further_messages(connect, new_account):
    for paths in mails.others().values():
        check(connect(new_account()), paths)


@pytest.mark.slow
def test_many_field_names_on_a_header_of_many_lines(connect, account):
    """To compare each name with each line would take minutes."""
    c = connect(account)
    c.okay("APPEND INBOX ", Lit(b"aaaaa:\r\n" * 1000000 + b"X7777: found\r\n\r\n"))
    c.select()
    names = " ".join("x%d" % i for i in range(9000, 0, -1))
    r = c.okay("FETCH 1 BODY.PEEK[HEADER.FIELDS (%s)]" % names)
    assert b"{16}\r\nX7777: found\r\n\r\n" in r.untagged[0].raw
