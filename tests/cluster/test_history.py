"""What happened to a mail, and who did it, outlives the node that led its account."""
import pytest

import releases
from lib.imapc import Lit
from lib.mails import simple_mail
from lib.server import binary


def events(cluster, node, account):
    """(what, program) of the account's history, the oldest first, as this node tells it."""
    h = cluster.admin(node).checked("GET", "/accounts/%s/history" % account.name)
    told = h["events"] + h["flags"]
    return [(e.get("set") or e.get("cleared") or e["what"], e["who"]["program"])
            for e in sorted(told, key=lambda e: e["modseq"]) if e.get("who", {}).get("program")]


def test_history_outlives_the_leader(cluster):
    account = cluster.account(owner=2)
    phone, webmail = cluster.connect(1, account), cluster.connect(3, account)
    for c, name in (phone, "Phone"), (webmail, "Webmail"):
        c.okay('ID ("name" "%s")' % name)
    phone.okay("APPEND INBOX ", Lit(simple_mail(), plus=True))
    for c in phone, webmail:
        c.okay("SELECT INBOX")
    webmail.okay("STORE 1 +FLAGS (\\Seen)")
    phone.okay("STORE 1 +FLAGS (\\Flagged urgent)")
    cluster.kill(2)
    webmail.okay("STORE 1 -FLAGS (\\Seen)")  # it has said who it is to the dead one
    phone.okay("STORE 1 +FLAGS (\\Deleted)")
    phone.okay("EXPUNGE")
    for node in 1, 3:
        assert events(cluster, node, account) == [
            ("came", "Phone"), (["\\Seen"], "Webmail"), (["\\Flagged", "urgent"], "Phone"),
            (["\\Seen"], "Webmail"), (["\\Deleted"], "Phone"), ("expunged", "Phone")]
        change, = cluster.admin(node).checked("GET", "/accounts/" + account.name)["changes"]
        assert (change["what"], change["program"]) == ("expunged", "Phone")


@pytest.mark.slow
def test_causes_are_recorded_only_after_finalize(make_cluster):
    def move_out(via, owner):
        """Returns the event in the shared folder."""
        office, bob = cluster.account(owner=owner), cluster.account(owner=owner % 3 + 1)
        a, b = cluster.connect(via, office), cluster.connect(via, bob)
        a.okay("APPEND INBOX ", Lit(simple_mail(), plus=True))
        a.okay("SETACL INBOX %s lrswte" % bob.name)
        b.okay('SELECT "Other Users/%s/INBOX"' % office.name)
        b.okay("MOVE 1 INBOX")
        admin = cluster.admin(2)
        change, = admin.checked("GET", "/accounts/" + office.name)["changes"]
        event = admin.checked("GET", "/accounts/%s/history" % office.name)["events"][-1]
        return change["what"], change.get("guest") == bob.name, "cause" in event

    cluster = make_cluster(program=releases.program(6))
    cluster.env.update(TIDEMARKD=binary())
    cluster.restart(2)
    for via, owner in (1, 2), (2, 1), (2, 2):
        assert move_out(via, owner) == ("removed", False, False)
    cluster.ops("restart", "--rolling")
    cluster.ops("finalize")
    cluster.wait_until(lambda _: move_out(1, 3) == ("moved", True, True), what="finalized")
