"""What ops/verify takes for IMAP. The tests' own client reads the same, and must agree."""
import pytest

from lib import imapc
from tidemark.imap_response import NoImap, Response

GOOD = [
    b"* OK [CAPABILITY IMAP4rev1 ID AUTH=PLAIN] ready (really)",
    b"* 3 FETCH (UID 7 FLAGS (\\Seen a) MODSEQ (12) RFC822.SIZE 5)",
    b'* 1 FETCH (UID 1 BODY[HEADER.FIELDS ("MESSAGE-ID" b)]<0> {4}\r\na)"b)',
    b'* 1 FETCH (ENVELOPE (NIL "a\\"b" ((NIL NIL "x" "y")(NIL NIL "x" "z")) NIL))',
    b"* 23 EXISTS",
    b"* VANISHED (EARLIER) 300:310,405",
    b'* LIST (\\HasNoChildren) "/" "a b"',
    b"* SEARCH 2 84 (MODSEQ 917162500)",
    b'* ESEARCH (TAG "t1") UID ALL 1:3,7',
    b"* FLAGS (\\Answered $Forwarded)",
    b"* OK [PERMANENTFLAGS (\\Seen \\*)] Limited",
    b"t1 OK [COPYUID 38505 304,319:320 3956:3958] Done",
    b"t2 NO [ALREADYEXISTS] no",
    b't3 OK [REFERRAL "a]b"] x',
    b"t4 BAD",
    b"+ idling",
    b"+",
]
BAD = [
    b"* 3 FETCH (UID 7 FLAGS (\\Seen \\Seen))",
    b"* 3 FETCH (UID 7 UID 8)",
    b"* 3 FETCH (UID)",
    b"* 3 FETCH (UID  7)",
    b"* 3 FETCH ( UID 7)",
    b"* 3 FETCH (UID 7 FLAGS (\\Odd))",
    b"* 3 FETCH (UID 7))",
    b"* 3 FETCH (UID 7",
    b't1 FETCH (UID 7)',
    b'* LIST () "/" "a\\b"',
    b'* LIST () "/" "\xc3\xa4"',
    b"* OK [UIDNEXT 3 ready",
    b"*  OK ready",
    b"",
]


@pytest.mark.parametrize("data", GOOD)
def test_responses(data):
    if data == b"t4 BAD":
        data += b" "  # the text may be empty, not the blank
    ours, theirs = Response(data), imapc.Response(data + b"\r\n")
    assert (ours.kind, ours.name, ours.number, ours.values, ours.text, ours.code_args) == (
        theirs.kind, theirs.name, theirs.number, theirs.values, theirs.text, theirs.code_args)
    assert (ours.items or None, ours.code or None) == (theirs.items, theirs.code)


@pytest.mark.parametrize("data", BAD)
def test_what_is_no_imap(data):
    with pytest.raises(NoImap):
        Response(data)
    with pytest.raises(imapc.ProtocolError):
        imapc.Response(data + b"\r\n")
