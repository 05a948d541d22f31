"""GET /accounts/NAME/trace with `complete`, which is what ops/trace prints."""
import http.server
import json
import threading
import types

import pytest

from lib import imapc
from lib.mails import simple_mail
from lib.traces import deliver, mails, program, steps, trace
from panel import Panel, Reached, token

pytestmark = pytest.mark.tidemark_only


@pytest.fixture(scope="module")
def server():
    s = Reached()
    s.start()
    yield s
    assert s.stop() == 0
    s.remove()


def test_a_domain_token_learns_subjects_only_from_its_own_domain(server):
    sources = "own@example.org", "left@example.org", "far@other.test"
    server.admin.add("bob@example.org", "pw")
    for name in sources:
        server.admin.add(name, "pw")
        deliver(server, name, simple_mail(subject=name.split("@")[0]))
        with program(server, name, "Webmail") as c:
            c.okay("SETACL INBOX bob@example.org lr")
        with program(server, "bob@example.org", "Phone") as c:
            c.okay('EXAMINE "Other Users/%s/INBOX"' % name)
            c.okay("COPY 1 INBOX")
    server.admin.checked("POST", "/accounts/left@example.org/rename", {"name": "left@other.test"})
    assert [m["subject"] for m in mails(server, "bob@example.org")] == ["own", "left", "far"]
    panel = Panel(server, token(server, "panel", "domain:example.org"))
    page = "/accounts/bob@example.org/trace?complete=true"
    assert [m.get("subject") for m in panel.call("get", page)[1]["mails"]] == ["own", None, None]
    assert panel.call("get", page + "&subject=far")[1]["matching"] == 0


def test_renames_and_exact_filters(server):
    server.admin.add("rena", "pw")
    for subject in "Plans", "Plans too":
        deliver(server, "rena", simple_mail(subject=subject))
    with program(server, "rena", "Phone") as c:
        for command in "CREATE Plans", "SELECT INBOX", "MOVE 2 Plans", "RENAME Plans Old":
            c.okay(command)
    mail, = mails(server, "rena", "--folder", "Plans")
    assert steps(mail)[1:] == [("moved", "INBOX", "Plans", "Phone 2"),
                               ("folder-renamed", "Plans", "Old", "Phone 2")]
    assert trace(server, "rena", "--message-id", "example.org")[0] == 1
    page = "/accounts/rena/trace?"
    first = server.admin.checked("GET", page + "limit=1")
    second = server.admin.checked("GET", page + "limit=1&offset=%d" % first["next"])
    assert "next" not in second and first["mails"][0]["subject"] != second["mails"][0]["subject"]
    for query in "complete=yes", "offset=-1", "subject=%ff", "folder=" + "x" * 1001:
        assert server.admin.request("GET", page + query)[0] == 400


def test_a_restored_message_is_not_taken_for_another_with_its_id(server):
    def append(c, subject):
        c.okay("APPEND INBOX ", imapc.Lit(b"Message-ID: <1@x>\r\nSubject: %s\r\n\r\n" % subject))

    server.admin.add("twin", "pw")
    with program(server, "twin", "Phone") as c:
        append(c, b"one")
        append(c, b"two")
        for command in "SELECT INBOX", r"STORE 1 +FLAGS (\Deleted)", "EXPUNGE":
            c.okay(command)
    with imapc.Client(server.host, server.ports["imap"]) as c:
        c.login("twin", "pw")
        c.okay('ID ("name" "tidemark restore")')
        append(c, b"two")
    assert [(m["subject"], m["folders"]) for m in mails(server, "twin")] == [
        ("one", []), ("two", ["INBOX"]), ("two", ["INBOX"])]


@pytest.mark.slow
def test_a_trace_of_several_pages_is_printed_whole(server):
    server.admin.add("many", "pw")
    for number in range(3):
        deliver(server, "many", simple_mail(subject=str(number)))
    with program(server, "many", "Phone") as c:
        for command in ["SELECT INBOX"] + ["COPY 1:* INBOX"] * 15:
            c.okay(command)
    assert "next" in server.admin.checked("GET", "/accounts/many/trace?complete=true")
    assert [(m["subject"], len(m["steps"])) for m in mails(server, "many")] == [
        (str(number), 2 ** 15) for number in range(3)]


class OlderNode(http.server.BaseHTTPRequestHandler):
    """Answers as release 0.12.0 does, which ignores the parameters that it does not know."""

    def do_GET(self):
        step = {"when": 1, "what": "came", "text": "arrived in INBOX", "by": "MTA mx"}
        mail = {"subject": "Invoice", "count": 1, "steps": [step], "notes": [],
                "folders": ["INBOX"], "restore": None, "undelete": None}
        found = [] if "search=letter" in self.path else [mail]
        self.send_response(200)
        self.end_headers()
        self.wfile.write(json.dumps({"name": "joe", "since": 1, "total": len(found),
                                     "mails": found, "folder_steps": []}).encode())


def test_an_older_node_gives_an_incomplete_trace():
    with http.server.HTTPServer(("127.0.0.1", 0), OlderNode) as node:
        threading.Thread(target=node.serve_forever, daemon=True).start()
        old = types.SimpleNamespace(ports={"admin": node.server_port})
        try:
            code, text = trace(old, "joe", "--subject", "invoice")
            assert code == 0 and "arrived in INBOX" in text and "trace is incomplete" in text
            assert trace(old, "joe", "--subject", "letter")[0] == 1
        finally:
            node.shutdown()
