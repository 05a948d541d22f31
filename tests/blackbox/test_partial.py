"""ESORT (RFC 5267 3) and PARTIAL (RFC 9394) for SEARCH, SORT and UID FETCH."""
import pytest

from lib.imapc import Lit, parse_set
from lib.mails import simple_mail


@pytest.fixture
def ten(c):
    """Ten mails with the subjects 3 6 9 2 5 8 1 4 7 0, and UIDs from 2 on."""
    c.okay("APPEND INBOX ", Lit(simple_mail()))
    for n in range(1, 11):
        c.okay("APPEND INBOX ", Lit(simple_mail(subject=str(n * 3 % 10), extra="X-N: %d\r\n" % n)))
    c.select()
    c.okay(r"STORE 1 +FLAGS.SILENT (\Deleted)")
    c.okay("EXPUNGE")
    return c


ORDER = [10, 7, 4, 1, 8, 5, 2, 9, 6, 3]  # by subject


# --- ESORT

@pytest.mark.needs("ESORT")
@pytest.mark.parametrize("options,what,wanted", [
    ("", "ALL", {"ALL": ORDER}), ("ALL", "ALL", {"ALL": ORDER}),
    ("MIN", "ALL", {"MIN": 10}), ("MAX", "ALL", {"MAX": 3}), ("COUNT", "ALL", {"COUNT": 10}),
    ("MIN MAX COUNT ALL", "1:3", {"MIN": 1, "MAX": 3, "COUNT": 3, "ALL": [1, 2, 3]}),
    ("min max count", "SUBJECT none", {"COUNT": 0}), ("ALL", "SUBJECT none", {}),
    ("PARTIAL 2:4", "ALL", {"PARTIAL": ["2:4", ORDER[1:4]]}),
    ("PARTIAL -3:-1 COUNT", "ALL", {"PARTIAL": ["-3:-1", ORDER[7:]], "COUNT": 10}),
    ("PARTIAL 9:20 MIN", "ALL", {"PARTIAL": ["9:20", ORDER[8:]], "MIN": 10}),
    ("PARTIAL 11:20", "ALL", {"PARTIAL": ["11:20", None]}),
])
def test_esort(ten, options, what, wanted):
    for uid in ("", "UID "):
        r = ten.okay("%sSORT RETURN (%s) (SUBJECT) UTF-8 %s" % (uid, options, what))
        tag, has_uid, got = r.esearch()
        assert tag == "t%d" % ten.tags and has_uid == bool(uid) and not r.has("SORT")
        add = 1 if uid else 0
        assert plain(got, -add) == wanted


def plain(got, add=0):
    """Sets as lists, numbers as message numbers."""
    out = {}
    for name, value in got.items():
        if name == "ALL":
            value = [n + add for n in parse_set(value)]
        elif name == "PARTIAL":
            numbers = None if value[1] in (None, "NIL") else [n + add for n in parse_set(value[1])]
            value = [str(value[0]), numbers]
        elif name in ("MIN", "MAX"):
            value += add
        out[name] = value
    return out


@pytest.mark.needs("ESORT")
def test_ranges_only_ascend(ten):
    """RFC 5267 3.2: 3:1 would mean 1, 2, 3."""
    r = ten.okay("SORT RETURN (ALL) (REVERSE SIZE REVERSE SUBJECT) UTF-8 1:2,4")
    assert b"ALL 2,1,4" in r.one("ESEARCH").raw
    assert b"ALL 1:10\r\n" in ten.okay("SORT RETURN () (TO) UTF-8 ALL").one("ESEARCH").raw


@pytest.mark.needs("ESORT", "CONDSTORE")
def test_esort_modseq(ten):
    """RFC 7162 3.1.10, 4731 3.2: of what is returned."""
    ten.okay(r"STORE 7 +FLAGS (\Seen)")
    ten.okay(r"STORE 10 +FLAGS (\Seen)")
    high = ten.okay("STATUS INBOX (HIGHESTMODSEQ)").one("STATUS").values[1][1]
    for options, wanted in (("ALL", high), ("COUNT", high), ("MIN", high), ("MAX", high - 1),
                            ("MIN MAX", high)):
        r = ten.okay("SORT RETURN (%s) (SUBJECT) UTF-8 MODSEQ %d" % (options, high - 1))
        assert r.esearch()[2]["MODSEQ"] == wanted, options
    assert "MODSEQ" not in ten.okay(
        "SORT RETURN (COUNT) (SUBJECT) UTF-8 MODSEQ %d" % (high + 1)).esearch()[2]


@pytest.mark.needs("ESORT", "SEARCHRES")
@pytest.mark.parametrize("command,first", [("SEARCH RETURN (%s) ALL", 1),
                                           ("SORT RETURN (%s) (SUBJECT) UTF-8 ALL", 10)])
def test_saved_result(ten, command, first):
    """RFC 9394 3.2, table 1."""
    order = ORDER if first == 10 else list(range(1, 11))
    for options, saved in (("SAVE", order), ("SAVE ALL", order), ("SAVE COUNT MIN", order),
                           ("SAVE MIN", order[:1]), ("SAVE MIN MAX", [order[0], order[-1]]),
                           ("SAVE PARTIAL 3:4", order[2:4]),
                           ("SAVE PARTIAL 3:4 MIN", [order[0]] + order[2:4]),
                           ("SAVE PARTIAL 3:4 MIN MAX", [order[0], order[-1]] + order[2:4]),
                           ("SAVE PARTIAL 3:4 COUNT", order), ("SAVE PARTIAL 11:12", [])):
        r = ten.okay(command % options)
        assert r.has("ESEARCH") == (options != "SAVE")
        if "PARTIAL 3:4" in options:
            assert plain(r.esearch()[2])["PARTIAL"] == ["3:4", order[2:4]]
        assert ten.okay("SEARCH $").search() == sorted(saved), options


# --- PARTIAL

@pytest.mark.needs("PARTIAL")
@pytest.mark.parametrize("written,wanted", [
    ("1:3", [1, 2, 3]), ("3:1", [1, 2, 3]), ("5:5", [5]), ("9:4294967295", [9, 10]),
    ("11:12", None), ("-1:-3", [8, 9, 10]), ("-3:-1", [8, 9, 10]), ("-9:-100", [1, 2]),
    ("-11:-12", None),
])
def test_partial_search(ten, written, wanted):
    r = ten.okay("SEARCH RETURN (PARTIAL %s) ALL" % written)
    assert plain(r.esearch()[2]) == {"PARTIAL": [written, wanted]}
    r = ten.okay("UID SEARCH RETURN (COUNT PARTIAL %s) ALL" % written)
    assert plain(r.esearch()[2], -1) == {"PARTIAL": [written, wanted], "COUNT": 10}


@pytest.mark.needs("PARTIAL")
def test_partial_of_nothing(ten):
    r = ten.okay("SEARCH RETURN (PARTIAL 1:5) SUBJECT none")
    assert r.one("ESEARCH").raw.endswith(b" PARTIAL (1:5 NIL)\r\n")


@pytest.mark.needs("PARTIAL")
@pytest.mark.parametrize("options", [
    "PARTIAL", "PARTIAL 1", "PARTIAL 0:1", "PARTIAL 1:*", "PARTIAL -1:5", "PARTIAL 1:-5",
    "PARTIAL 1:2 ALL", "ALL PARTIAL 1:2", "PARTIAL 1:2 PARTIAL 3:4", "PARTIAL (1:2)",
])
def test_bad_partial(ten, options):
    assert ten.cmd("SEARCH RETURN (%s) ALL" % options).bad
    assert ten.cmd("SORT RETURN (%s) (DATE) UTF-8 ALL" % options).bad


@pytest.mark.needs("PARTIAL")
def test_partial_fetch(ten):
    def uids(text):
        return [i["UID"] for _, i in ten.okay("UID FETCH " + text).fetches()]
    assert uids("1:* (FLAGS) (PARTIAL 1:3)") == [2, 3, 4]
    assert uids("1:* (FLAGS) (PARTIAL -1:-3)") == [9, 10, 11]
    assert uids("4:6,10:20 (FLAGS) (PARTIAL 3:4)") == [6, 10]
    assert uids("4:6 (FLAGS) (PARTIAL 4:9)") == [] == uids("90:99 (FLAGS) (PARTIAL 1:9)")
    assert uids("1:* (BODY[HEADER.FIELDS (X-N)]) (PARTIAL -2:-2)") == [10]
    assert ten.cmd("FETCH 1:* (FLAGS) (PARTIAL 1:3)").bad
    assert ten.cmd("UID FETCH 1:* (FLAGS) (PARTIAL 1:3 PARTIAL 1:3)").bad


@pytest.mark.needs("PARTIAL", "CONDSTORE")
def test_partial_fetch_with_changedsince(ten):
    """RFC 9394 3.4: first the part, of that what has changed."""
    since = ten.okay("STATUS INBOX (HIGHESTMODSEQ)").one("STATUS").values[1][1]
    ten.okay(r"UID STORE 3,10 +FLAGS (\Flagged)")
    for modifiers in ("PARTIAL -1:-3 CHANGEDSINCE %d", "CHANGEDSINCE %d PARTIAL -1:-3"):
        r = ten.okay("UID FETCH 1:* (FLAGS) (%s)" % (modifiers % since))
        assert sorted(r.by_uid()) == [10]


@pytest.mark.needs("PARTIAL", "QRESYNC")
def test_partial_fetch_with_vanished(ten):
    """What vanished is told for the whole set."""
    ten.okay("ENABLE QRESYNC")
    r = ten.okay("UID FETCH 1:* (FLAGS) (CHANGEDSINCE 1 VANISHED PARTIAL 1:2)")
    assert r.vanished(earlier=True) == [1] and sorted(r.by_uid()) == [2, 3]


@pytest.mark.needs("PARTIAL")
def test_partial_fetch_knows_the_news(pair):
    a, b = pair(3)
    b.okay("APPEND INBOX ", Lit(simple_mail()))
    r = a.okay("UID FETCH 1:* (FLAGS) (PARTIAL -1:-1)")
    assert r.has("EXISTS") and sorted(r.by_uid()) == [4]
