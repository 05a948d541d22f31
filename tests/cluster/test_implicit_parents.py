"""The creation of a missing parent is a log entry of its own, before the op that needs it."""
import concurrent.futures

import pytest

from lib import clusters
from lib.imapc import Lit
from lib.mails import simple_mail


@pytest.mark.slow
def test_concurrent_appends_create_one_mailbox_on_all_replicas(make_cluster):
    cluster, account = make_cluster(), clusters.Account("joe", "pw", None)
    cluster.admin(1).add("joe", "pw")
    clients = [cluster.connect(node, account, "INBOX") for node in cluster.ids()]
    clients[0].okay("CREATE a/b/c")
    with concurrent.futures.ThreadPoolExecutor(len(clients)) as pool:
        list(pool.map(lambda c: c.okay("APPEND a/b ", Lit(simple_mail())), clients))
    cluster.kill(cluster.admin(1).checked("GET", "/cluster/owner/joe")["leader"])
    assert cluster.connect(cluster.up()[0], account, "a/b").mirror.exists == len(clients)
