"""SEARCH=FUZZY (RFC 6203): people type what they remember, and the best comes first."""
import pytest

from lib.imapc import Lit

pytestmark = pytest.mark.needs("SEARCH=FUZZY")
MAILS = (("Übersicht", "nothing"), ("Uebersicht der Straße", "nothing"),
         ("other", "Die Übersicht in der Strasse"), ("other", "Jahresübersichtsplan"),
         ("Neue Straßen", "nothing"))


@pytest.fixture
def box(c):
    for subject, text in MAILS:
        c.okay("APPEND INBOX ", Lit(
            ("From: Jürgen Groß <jg@example.org>\r\nSubject: %s\r\n"
             "Content-Type: text/plain; charset=utf-8\r\n\r\n%s\r\n" % (subject, text)).encode(),
            plus=True))
    c.select()
    return c


def found(c, key):
    return c.okay("UID SEARCH CHARSET UTF-8 ", *key).search()


def text(s):
    return Lit(s.encode(), plus=True)


def test_other_letters_and_any_order(box):
    for word, fuzzy, exact in (("ubersicht", [1, 3, 4], []), ("uebersicht", [1, 2, 3, 4], [2]),
                               ("strasse", [2, 3, 5], [3]), ("Übersicht", [1, 2, 3, 4], [1, 3, 4]),
                               ("strasse uebersicht", [2, 3], [])):
        assert found(box, ["FUZZY TEXT ", text(word)]) == fuzzy, word
        assert found(box, ["TEXT ", text(word)]) == exact, word  # these stay as they were
    assert found(box, ['FUZZY FROM "gross juergen"']) == [1, 2, 3, 4, 5]
    assert found(box, ['FUZZY (SUBJECT strasse NOT BODY nothing)']) == []
    assert found(box, ['NOT FUZZY SUBJECT strasse BODY strasse']) == [3]
    assert found(box, ['FUZZY OR SUBJECT ubersicht SUBJECT strassen']) == [1, 5]
    assert found(box, ['FUZZY UNSEEN FUZZY 1:2']) == [1, 2]


def test_the_best_comes_first(box):
    key = 'FUZZY TEXT "uebersicht"'
    _, _, r = box.okay("SEARCH RETURN (RELEVANCY ALL) " + key).esearch()
    scores = r["RELEVANCY"]
    assert r["ALL"] == "1:4" and all(1 <= n <= 100 for n in scores)
    assert scores[1] > scores[0] > scores[2] > scores[3]
    assert box.okay("SORT (RELEVANCY) UTF-8 " + key).sorted() == [2, 1, 3, 4]
    assert box.okay("UID SORT (REVERSE RELEVANCY) UTF-8 " + key).sorted() == [4, 3, 1, 2]
    _, _, r = box.okay("SORT RETURN (RELEVANCY ALL) (RELEVANCY) UTF-8 " + key).esearch()
    assert r["ALL"] == "2,1,3:4" and r["RELEVANCY"] == sorted(scores, reverse=True)
    _, _, r = box.okay("SORT RETURN (PARTIAL 1:2 RELEVANCY) (RELEVANCY) UTF-8 " + key).esearch()
    assert r["PARTIAL"] == ["1:2", "2,1"] and r["RELEVANCY"] == [scores[1], scores[0]]
    _, _, r = box.okay("SEARCH RETURN (RELEVANCY) FUZZY TEXT nowhere").esearch()
    assert r == {"RELEVANCY": []}
    box.okay("CREATE Other")
    box.okay("COPY 2:3 Other")
    r = box.okay("ESEARCH IN (personal) RETURN (RELEVANCY COUNT) " + key)
    assert [u.values[2:] for u in r.all("ESEARCH")] == [
        ["RELEVANCY", scores[1:3], "COUNT", 2], ["RELEVANCY", scores, "COUNT", 4]]


def test_without_fuzzy_there_is_no_relevancy(box):
    for line in ("SEARCH RETURN (RELEVANCY) TEXT a", "SORT (RELEVANCY) UTF-8 ALL", "SEARCH FUZZY",
                 "ESEARCH IN (personal) RETURN (RELEVANCY) ALL", "SEARCH FUZZY FUZZY"):
        assert box.cmd(line).bad, line


def test_a_result_is_kept_up_to_date(box):
    r = box.okay('SORT RETURN (UPDATE ALL) (RELEVANCY) UTF-8 FUZZY TEXT "uebersicht"')
    assert "NOUPDATE" in r.codes()
    box.okay('SEARCH RETURN (UPDATE ALL) FUZZY SUBJECT "strasse"')
    r = box.okay("APPEND INBOX ", Lit("Subject: Straßenbahn\r\n\r\n".encode(), plus=True))
    assert any("ADDTO" in str(u.values) for u in r.all("ESEARCH")), r
