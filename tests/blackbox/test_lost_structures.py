"""A message whose MIME structure is lost stays in the results of commands that cover many."""
import random
import re

import pytest

from lib.bitflips import append_all, files, flip
from lib.imapc import Client
from lib.jmapc import CORE, MAIL, Jmap, serve
from lib.mails import simple_mail

pytestmark = [pytest.mark.tidemark_only,
              pytest.mark.local_bodies("damages the file that holds a body")]


def find_all(data, text):
    """Returns the files and offsets."""
    places = []
    for path in files(data, "state/*.blob"):
        with open(path, "rb") as f:
            places += [(path, found.start()) for found in re.finditer(text.encode(), f.read())]
    return places


def sorted_by_subject(c):
    return c.okay("SORT (SUBJECT) UTF-8 ALL").sorted()


def test_sort_thread_search_and_jmap_pass_a_lost_structure():
    # So many recipients make the structure large enough for a blob file.
    names = [random.Random(i).randbytes(30).hex() for i in range(60)]
    copies = "Cc: %s\r\n" % ",\r\n ".join(name + "@example.org" for name in names)
    mails = [simple_mail(subject, body="green tea\r\n", extra=copies * (subject == "b"))
             for subject in "abc"]
    server = serve().start()
    try:
        server.admin.add("joe", "secret")
        with Client(server.host, server.ports["imap"]) as c:
            c.login("joe", "secret")
            append_all(c, mails)
        assert server.stop() == 0
        places = find_all(server.data, names[0][20:40])  # in the body and in the structure
        for place in places:
            flip(*place)
        server.start()
        jmap = Jmap(server, "joe", "secret")
        account = jmap.session()["primaryAccounts"][MAIL]

        def call(method, **arguments):
            name, result, _ = jmap.call([method, {"accountId": account, **arguments}],
                                        using=(CORE, MAIL))[0]
            return result["type"] if name == "error" else result

        def by_subject():
            return call("Email/query", sort=[{"property": "subject"}])["ids"]

        with Client(server.host, server.ports["imap"]) as c:
            c.login("joe", "secret")
            c.select()
            assert c.cmd("FETCH 2 BODYSTRUCTURE").code == "UNAVAILABLE"
            assert sorted_by_subject(c) == [2, 1, 3]
            assert b"(2)" in c.okay("THREAD ORDEREDSUBJECT UTF-8 ALL").one("THREAD").raw
            assert c.okay("SEARCH BODY tea").search() == [1, 3]
            c.okay("SEARCH RETURN (RELEVANCY ALL) OR UID 2 FUZZY BODY tea")
            lost, first, last = ids = by_subject()
            assert call("Email/query", filter={"hasAttachment": True})["ids"] == []
            emails = call("Email/get", ids=ids, fetchTextBodyValues=True)["list"]
            assert [e["subject"] for e in emails] == [None, "a", "c"]
            assert call("Email/get", ids=[lost]) == "serverUnavailable"
            assert len(call("SearchSnippet/get", emailIds=ids, filter={"body": "tea"})["list"]) == 3

            for place in places:
                flip(*place)
            assert sorted_by_subject(c) == [1, 2, 3]
            append_all(c, [simple_mail("d")])  # A query keeps its result until the state changes.
            assert by_subject()[:3] == [first, lost, last]
        assert server.stop() == 0
    finally:
        server.remove()
