"""A node was cut off while an account's sessions were ended, and still remembers a login."""
import types

import pytest

from lib import nets
from lib.jmapc import Jmap
from lib.waiting import let_time_pass

pytestmark = pytest.mark.ci


def test_the_password_decides_and_not_the_remembered_login(make_cluster):
    net, why = nets.make(members=1)
    if net is None:
        pytest.skip(why)
    cluster = make_cluster(net=net, jmap=True, partitions=4)
    leader = cluster.account().owner
    here, other = cluster.others(leader)
    node = types.SimpleNamespace(host=cluster.host(here),
                                 ports={"jmap_tls": cluster.port(here, "jmaps")})
    kicked, changed = (cluster.account(owner=leader) for _ in range(2))
    clients = [Jmap(node, a.name, a.password, tls=True) for a in (kicked, kicked, changed)]
    for client in clients:
        client.session()
    clients[1].http.close()  # Its next request opens another connection.

    net.cut(["node%d" % here], ["node%d" % leader, "node%d" % other])
    cluster.admin(leader).checked("POST", "/accounts/%s/kick" % kicked.name, {})
    cluster.admin(leader).passwd(changed.name, "another password")
    let_time_pass(1, "a login is trusted for so long")
    for client in clients:
        client.http.request("GET", "/.well-known/jmap", None, client.headers)
    net.mend()
    assert [client.http.getresponse().status for client in clients] == [200, 200, 401]
