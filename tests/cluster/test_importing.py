"""Mail of another server comes in through one node, while the node dies that leads the account."""
import base64

import pytest

from lib.imapc import Lit
from lib.mails import simple_mail

OLD = 1234567  # the UIDVALIDITY there
MESSAGES = 40


def importer(cluster, node, account):
    c = cluster.connect(node)
    secret = cluster.admin(node).checked("POST", "/accounts/%s/import" % account.name)["secret"]
    c.okay("AUTHENTICATE X-TIDEMARK-IMPORT "
           + base64.b64encode(("%s\0%s" % (account.name, secret)).encode()).decode())
    return c


@pytest.mark.ci
def test_an_import_outlives_the_leader(cluster):
    account = cluster.account(owner=2)
    c = importer(cluster, 1, account)
    c.okay("XIMPORT INBOX (UIDVALIDITY %d)" % OLD)
    for i in range(MESSAGES):
        if i == MESSAGES // 2:
            cluster.kill(2)
        c.okay("APPEND INBOX (k%d) IMPORTED (UID %d MODSEQ %d) " % (i % 3, 2 * i + 1, 500 - i),
               Lit(simple_mail(subject=str(i)), plus=True))
    c.okay("XIMPORT INBOX (UIDVALIDITY %d UIDNEXT 200 HIGHESTMODSEQ 600)" % OLD)
    cluster.start(2)
    cluster.wait_healthy()
    for node in cluster.ids():
        reader = cluster.connect(node, account)
        reader.okay("ENABLE QRESYNC")
        r = reader.okay("SELECT INBOX (QRESYNC (%d 600))" % OLD)
        assert not r.has("FETCH") and not r.has("VANISHED")
        assert r.codes()["UIDNEXT"] == [200] and r.codes()["HIGHESTMODSEQ"] == [600]
        found = {f.items["UID"]: f.items["MODSEQ"][0]
                 for f in reader.okay("UID FETCH 1:* (MODSEQ)").all("FETCH")}
        assert found == {2 * i + 1: 500 - i for i in range(MESSAGES)}
